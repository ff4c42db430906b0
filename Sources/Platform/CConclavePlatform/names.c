#include "CConclavePlatform.h"

#include <netdb.h>

// Before glibc 2.34 the resolver's functions are in a separate library. Other C libraries tell a failure of DNS from an
// unknown name themselves.
#if defined(__GLIBC__) && (__GLIBC__ > 2 || __GLIBC_MINOR__ >= 34)
#include <resolv.h>

int conclave_dns_denies_name(const char *name) {
    struct __res_state state = {0};
    if (res_ninit(&state) != 0) return 0;
    // Each name server gets one attempt of one second, because the first lookup may already have taken long.
    state.retrans = 1;
    state.retry = 1;
    unsigned char answer[NS_PACKETSZ];
    int isDenied = res_nsearch(&state, name, ns_c_in, ns_t_a, answer, sizeof answer) < 0
        && (state.res_h_errno == HOST_NOT_FOUND || state.res_h_errno == NO_DATA);
    res_nclose(&state);
    return isDenied;
}
#else
int conclave_dns_denies_name(const char *name) {
    (void)name;
    return 1;
}
#endif
