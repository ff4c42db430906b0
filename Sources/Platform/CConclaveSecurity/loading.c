#define _GNU_SOURCE
#include "conclave_kerberos.h"
#include "conclave_tls.h"

#include <dlfcn.h>

// The libraries are never unloaded, because they register handlers that run when a thread exits.

#define FIND(result, name, parameters) \
    if (!(functions->name = dlsym(library, #name))) return "has no function " #name;

#define FIND_CONSTANT(name) \
    gss_ref *name = dlsym(library, #name); \
    if (!name) return "has no constant " #name; \
    functions->name = *name;

static const char *failure(void) {
    const char *reason = dlerror();
    return reason ? reason : "cannot be opened";
}

const char *conclave_gss_open(const char *file, conclave_gss_functions *functions) {
    void *library = dlopen(file, RTLD_NOW | RTLD_LOCAL);
    if (!library) return failure();
    CONCLAVE_GSS_FUNCTIONS(FIND)
    CONCLAVE_GSS_CONSTANTS(FIND_CONSTANT)
    return NULL;
}

const char *conclave_tls_open(const char *file, conclave_tls_functions *functions) {
    void *library = dlopen(file, RTLD_NOW | RTLD_LOCAL);
    if (!library) return failure();
    CONCLAVE_TLS_FUNCTIONS(FIND)
    functions->OSSL_PROVIDER_load = dlsym(library, "OSSL_PROVIDER_load");
    void *peer = dlsym(library, "SSL_get1_peer_certificate");
    functions->SSL_get1_peer_certificate = peer ? peer : dlsym(library, "SSL_get_peer_certificate");
    return functions->SSL_get1_peer_certificate ? NULL : "has no function SSL_get1_peer_certificate";
}

#ifdef __linux__
#include <link.h>
#include <sys/auxv.h>

bool conclave_is_static(void) {
    const ElfW(Phdr) *headers = (const ElfW(Phdr) *)getauxval(AT_PHDR);
    for (unsigned long index = 0; index < getauxval(AT_PHNUM); index++) {
        if (headers[index].p_type == PT_INTERP) return false;
    }
    return true;
}
#else
bool conclave_is_static(void) { return false; }
#endif
