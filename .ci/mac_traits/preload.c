// Gives a Linux process some traits of a Mac. `.ci/unusual-machine` preloads this library.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// A thread that asks for no stack size gets 512 KiB, as the threads of Swift's pool do on macOS.
__attribute__((constructor)) static void shrink_stacks(void) {
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, 512 << 10);
    pthread_setattr_default_np(&attributes);
}

#ifdef DRIVE
// A flush takes 18 ms, and the flushes of all processes take turns, as F_FULLFSYNC can. DRIVE is the path of a file.
int fsync(int file) {
    (void)file;
    int drive = (int)syscall(SYS_openat, AT_FDCWD, DRIVE, O_RDONLY | O_CLOEXEC);
    if (drive < 0) return -1;
    while (flock(drive, LOCK_EX) != 0 && errno == EINTR) {}
    usleep(18000);
    flock(drive, LOCK_UN);
    return close(drive);
}

int fdatasync(int file) { return fsync(file); }

// The processor time of another process cannot be read.
int clock_getcpuclockid(pid_t process, clockid_t *clock) {
    *clock = CLOCK_PROCESS_CPUTIME_ID;
    return process == 0 || process == getpid() ? 0 : ENOSYS;
}

// /proc says nothing about other processes. It keeps this process's threads, because Swift's runtime reads them.
int open(const char *path, int flags, ...) {
    va_list rest;
    va_start(rest, flags);
    int mode = va_arg(rest, int), process = 0;
    va_end(rest);
    if (sscanf(path, "/proc/%d/", &process) == 1 && syscall(SYS_tgkill, getpid(), process, 0) != 0) {
        errno = ENOENT;
        return -1;
    }
    return (int)syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}
#endif
