#include "CConclavePlatform.h"

#include <netdb.h>

// Before glibc 2.34 the resolver's functions are in a separate library.
#if defined(__GLIBC__) && (__GLIBC__ > 2 || __GLIBC_MINOR__ >= 34)
#include <resolv.h>
#include <string.h>
#include <strings.h>

// Whether DNS answers that exactly this name, with the domain appended if there is one, has no address.
static int denies(res_state state, const char *name, const char *domain) {
    unsigned char answer[NS_PACKETSZ];
    if (res_nquerydomain(state, name, domain, ns_c_in, ns_t_a, answer, sizeof answer) >= 0) return 0;
    if (state->res_h_errno == NO_DATA
        && res_nquerydomain(state, name, domain, ns_c_in, ns_t_aaaa, answer, sizeof answer) >= 0) return 0;
    return state->res_h_errno == HOST_NOT_FOUND || state->res_h_errno == NO_DATA;
}

int conclave_dns_denies_name(const char *name, const char *canonical, int error) {
    (void)error;
    struct __res_state state = {0};
    if (res_ninit(&state) != 0) return 0;
    // Only the first name server is asked, because a fallback may never have known the zone.
    if (state.nscount > 1) state.nscount = 1;
    // It gets one attempt of one second, because the first lookup may already have taken long.
    state.retrans = 1;
    state.retry = 1;
    size_t length = strlen(name);
    int isComplete = strcasecmp(name, canonical) == 0;
    if (strncasecmp(name, canonical, length) == 0 && canonical[length] == '.') {
        for (char **domain = state.dnsrch; *domain; domain++) isComplete |= strcasecmp(canonical + length + 1, *domain) == 0;
    }
    int isDenied = denies(&state, isComplete ? canonical : name, NULL);
    // The canonical name of an alias does not show which domain has completed it, so each must deny it.
    if (!isComplete && name[length - 1] != '.') {
        for (char **domain = state.dnsrch; isDenied && *domain; domain++) isDenied = denies(&state, name, *domain);
    }
    res_nclose(&state);
    return isDenied;
}
#else
int conclave_dns_denies_name(const char *name, const char *canonical, int error) {
    (void)name;
    (void)canonical;
#if defined(__linux__) && !defined(__GLIBC__)
    // musl ends its search at the first domain that fails, and reports that failure.
    return error == EAI_NONAME;
#else
    // macOS and an older glibc can report an outage as an unknown name.
    (void)error;
    return 0;
#endif
}
#endif
