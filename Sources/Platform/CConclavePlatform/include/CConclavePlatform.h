// Wrappers for the parts of the C library that Swift cannot import: variadic functions, functions behind feature
// macros, headers that the C library's Swift module leaves out, and complex macros.

#ifndef CCONCLAVE_PLATFORM_H
#define CCONCLAVE_PLATFORM_H

#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#if defined(__linux__)

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/timerfd.h>

// Declared here because the headers declare accept4 only if _GNU_SOURCE is defined before the first include.
extern int accept4(int descriptor, struct sockaddr *address, socklen_t *length, int flags);

/// accept4(2): the new descriptor is non-blocking and closed on exec.
static inline int conclave_accept(int descriptor, struct sockaddr *address, socklen_t *length) {
    return accept4(descriptor, address, length, SOCK_NONBLOCK | SOCK_CLOEXEC);
}

extern int fallocate(int descriptor, int mode, off_t offset, off_t length);

/// Calls fallocate(2) from the start of a file. Unlike glibc's posix_fallocate(3), it does not fall back to writing
/// zeros on a file system that cannot reserve space.
static inline int conclave_reserve(int descriptor, int64_t bytes) { return fallocate(descriptor, 0, 0, (off_t)bytes); }

/// epoll_create1(2), closed on exec.
static inline int conclave_epoll_create(void) { return epoll_create1(EPOLL_CLOEXEC); }

/// Calls epoll_ctl(2), building the `epoll_event` from plain arguments.
static inline int conclave_epoll_control(int poller, int operation, int descriptor, uint32_t events, uint64_t data) {
    struct epoll_event event = {.events = events, .data = {.u64 = data}};
    return epoll_ctl(poller, operation, descriptor, &event);
}

static const uint32_t conclave_epoll_in = EPOLLIN;
static const uint32_t conclave_epoll_out = EPOLLOUT;
static const uint32_t conclave_epoll_err = EPOLLERR;
static const uint32_t conclave_epoll_hup = EPOLLHUP;
static const uint32_t conclave_epoll_et = EPOLLET;
static const int conclave_epoll_add = EPOLL_CTL_ADD;
static const int conclave_epoll_modify = EPOLL_CTL_MOD;
static const int conclave_epoll_delete = EPOLL_CTL_DEL;

/// eventfd(2), non-blocking, closed on exec.
static inline int conclave_eventfd(void) { return eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC); }

/// timerfd_create(2) on the clock that counts suspend, non-blocking, closed on exec.
static inline int conclave_timerfd(void) { return timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC); }

/// timerfd_settime(2) to an absolute time in nanoseconds; zero disarms.
static inline int conclave_timerfd_arm(int descriptor, int64_t nanoseconds) {
    struct itimerspec value = {
        .it_value = {.tv_sec = (time_t)(nanoseconds / 1000000000), .tv_nsec = (long)(nanoseconds % 1000000000)}};
    return timerfd_settime(descriptor, TFD_TIMER_ABSTIME, &value, NULL);
}

/// prctl(PR_SET_NAME): names the calling thread; longer names are cut at 15 bytes.
static inline void conclave_name_thread(const char *name) { (void)prctl(PR_SET_NAME, (unsigned long)name, 0, 0, 0); }

/// prctl(PR_SET_PDEATHSIG): the calling process gets a signal when the thread that started it ends. The setting
/// survives execve(2).
static inline int conclave_end_with_parent(int signal) { return prctl(PR_SET_PDEATHSIG, (unsigned long)signal, 0, 0, 0); }

/// prctl(PR_SET_CHILD_SUBREAPER): descendants of the calling process whose parent ends become its children.
static inline int conclave_adopt_orphans(void) { return prctl(PR_SET_CHILD_SUBREAPER, 1UL, 0, 0, 0); }

/// Starts a program that gets SIGKILL when the calling thread ends, which posix_spawn(3) cannot arrange.
///
/// The program joins the process group `group`, or leads a new one if that is 0. It ignores signal n if bit n of
/// `ignored_signals` is set; all other signals have their default action. Returns the process id, or a negated errno.
int conclave_spawn_tied(const char *path, char *const *arguments, char *const *environment, int group, uint32_t ignored_signals);

/// prctl(PR_SET_DUMPABLE): the process leaves no core file behind when a signal ends it.
static inline void conclave_leave_no_core(void) { (void)prctl(PR_SET_DUMPABLE, 0UL, 0, 0, 0); }

#elif defined(__APPLE__)

#include <pthread.h>

/// The resident memory of this process in bytes, or -1 if the system does not report it.
int64_t conclave_resident_bytes(void);

static inline void conclave_leave_no_core(void) {}

/// pthread_setname_np(3) for the calling thread.
static inline void conclave_name_thread(const char *name) { (void)pthread_setname_np(name); }

#endif

#if defined(__GLIBC__)
#include <malloc.h>

/// Tunes the allocator with mallopt(3): each arena keeps up to `bytes` of freed memory, and allocations of up to
/// `largest` bytes come from the arenas. By default, the allocator returns each freed buffer of more than 128 KiB to
/// the kernel, so the next such buffer costs a page fault for every page.
static inline void conclave_keep_freed_memory(int bytes, int largest) {
    (void)mallopt(M_TRIM_THRESHOLD, bytes);
    (void)mallopt(M_MMAP_THRESHOLD, largest);
}

#else

static inline void conclave_keep_freed_memory(int bytes, int largest) {
    (void)bytes;
    (void)largest;
}

#endif

/// Whether DNS denies the complete name to which `name` last resolved, as `canonical`, now that getaddrinfo(3) has failed
/// with `error`. That error alone proves nothing, because glibc reports only the verdict of the last domain in the search
/// list and of the last source in nsswitch.conf. The result is 0 where the system cannot tell. Blocks.
int conclave_dns_denies_name(const char *name, const char *canonical, int error);

/// The path by which this program was started, as realpath(3) resolves it now; null if that fails. The caller frees it.
char *conclave_copy_executable_path(void);

/// The null-terminated `argv` of `main`. Only glibc provides it; with other C libraries the result is null.
char **conclave_arguments(void);

/// The process's environment as a null-terminated array of `NAME=value` strings; see environ(7).
char **conclave_environment(void);

/// Whether descriptor 2 still refers to the standard error with which the process was started; 1 if so, otherwise 0.
int conclave_has_standard_error(void);

/// ioctl(TIOCGWINSZ): the size of a terminal, 0 on success.
static inline int conclave_window_size(int descriptor, unsigned short *columns, unsigned short *rows) {
    struct winsize size = {0};
    int result = ioctl(descriptor, TIOCGWINSZ, &size);
    *columns = size.ws_col;
    *rows = size.ws_row;
    return result;
}

#endif
