#include "CConclavePlatform.h"

#if defined(__linux__)
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

/// Runs in the child, which shares the parent's memory and may only make system calls. Returns only after an error.
static void become(const char *path, char *const *arguments, char *const *environment, int group,
                   uint32_t ignored_signals, pid_t parent) {
    if (prctl(PR_SET_PDEATHSIG, (unsigned long)SIGKILL, 0, 0, 0) != 0 || setpgid(0, group) != 0) return;
    // The parent may have died before the kernel was asked for the signal.
    if (getppid() != parent) _exit(128 + SIGKILL);
    for (int number = 1; number < NSIG; number++) {
        struct sigaction action = {0};
        action.sa_handler = number < 32 && (ignored_signals >> number & 1) ? SIG_IGN : SIG_DFL;
        // The call fails for SIGKILL, SIGSTOP and the C library's own signals, which need no reset.
        (void)sigaction(number, &action, NULL);
    }
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    execve(path, arguments, environment);
}

int conclave_spawn_tied(const char *path, char *const *arguments, char *const *environment, int group,
                        uint32_t ignored_signals) {
    // No handler of the parent may run in the child while the two share their memory.
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    volatile int error = 0;
    pid_t parent = getpid();
    pid_t child = vfork();
    if (child == 0) {
        become(path, arguments, environment, group, ignored_signals, parent);
        error = errno;
        _exit(126);
    }
    if (child < 0) {
        error = errno;
    } else if (error != 0) {
        (void)waitpid(child, NULL, 0);
    }
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return error != 0 ? -error : child;
}
#endif
