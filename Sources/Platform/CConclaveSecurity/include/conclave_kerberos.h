// The functions of MIT Kerberos that Conclave uses (GSS-API, RFC 2744). They are looked up at run time.
#ifndef CCONCLAVE_KERBEROS_H
#define CCONCLAVE_KERBEROS_H

#include <stddef.h>
#include <stdint.h>

/// Any object of the library, or a pointer for which Conclave always passes null.
typedef struct conclave_gss_object *gss_ref;

typedef struct {
    size_t length;
    const void *bytes;
} gss_bytes;

typedef struct {
    const char *key;
    const char *value;
} gss_setting;

typedef struct {
    uint32_t count;
    const gss_setting *entries;
} gss_settings;

#define CONCLAVE_GSS_FUNCTIONS(F) \
    F(uint32_t, gss_import_name, (uint32_t *, gss_bytes *, gss_ref, gss_ref *)) \
    F(uint32_t, gss_display_name, (uint32_t *, gss_ref, gss_bytes *, gss_ref)) \
    F(uint32_t, gss_acquire_cred_from, \
      (uint32_t *, gss_ref, uint32_t, gss_ref, int, gss_settings *, gss_ref *, gss_ref, gss_ref)) \
    F(uint32_t, gss_init_sec_context, \
      (uint32_t *, gss_ref, gss_ref *, gss_ref, gss_ref, uint32_t, uint32_t, gss_ref, gss_bytes *, gss_ref, gss_bytes *, \
       uint32_t *, gss_ref)) \
    F(uint32_t, gss_accept_sec_context, \
      (uint32_t *, gss_ref *, gss_ref, gss_bytes *, gss_ref, gss_ref *, gss_ref, gss_bytes *, uint32_t *, gss_ref, gss_ref)) \
    F(uint32_t, gss_wrap, (uint32_t *, gss_ref, int, uint32_t, gss_bytes *, gss_ref, gss_bytes *)) \
    F(uint32_t, gss_unwrap, (uint32_t *, gss_ref, gss_bytes *, gss_bytes *, gss_ref, gss_ref)) \
    F(uint32_t, gss_display_status, (uint32_t *, uint32_t, int, gss_ref, uint32_t *, gss_bytes *)) \
    F(uint32_t, gss_release_buffer, (uint32_t *, gss_bytes *)) \
    F(uint32_t, gss_release_name, (uint32_t *, gss_ref *)) \
    F(uint32_t, gss_release_cred, (uint32_t *, gss_ref *)) \
    F(uint32_t, gss_delete_sec_context, (uint32_t *, gss_ref *, gss_ref)) \
    F(int32_t, krb5_init_context, (gss_ref *)) \
    F(int32_t, krb5_get_default_realm, (gss_ref, char **)) \
    F(void, krb5_free_default_realm, (gss_ref, char *)) \
    F(void, krb5_free_context, (gss_ref))

#define CONCLAVE_GSS_CONSTANTS(C) \
    C(gss_mech_krb5) C(gss_mech_set_krb5) C(GSS_C_NT_HOSTBASED_SERVICE) C(GSS_KRB5_NT_PRINCIPAL_NAME)

typedef struct {
#define CONCLAVE_GSS_FUNCTION(result, name, parameters) result(*name) parameters;
#define CONCLAVE_GSS_CONSTANT(name) gss_ref name;
    CONCLAVE_GSS_FUNCTIONS(CONCLAVE_GSS_FUNCTION)
    CONCLAVE_GSS_CONSTANTS(CONCLAVE_GSS_CONSTANT)
} conclave_gss_functions;

/// Opens the library. Returns null, or why it cannot be used.
const char *conclave_gss_open(const char *file, conclave_gss_functions *functions);

#endif
