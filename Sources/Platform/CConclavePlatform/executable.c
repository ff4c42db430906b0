// Xcode cannot link a target that has headers only, so this one needs a source file.

#include "CConclavePlatform.h"

#include <stdlib.h>

#if defined(__APPLE__)
#include <crt_externs.h>
#include <libproc.h>
#include <limits.h>
#include <mach-o/dyld.h>
#include <unistd.h>

// environ(7) tells shared libraries and bundles, such as a test bundle, to use this function instead of `environ`.
char **conclave_environment(void) { return *_NSGetEnviron(); }

int64_t conclave_resident_bytes(void) {
    struct proc_taskinfo task;
    if (proc_pidinfo(getpid(), PROC_PIDTASKINFO, 0, &task, sizeof task) != (int)sizeof task) return -1;
    return (int64_t)task.pti_resident_size;
}

char *conclave_copy_executable_path(void) {
    char path[PATH_MAX];
    uint32_t size = sizeof path;
    return _NSGetExecutablePath(path, &size) == 0 ? realpath(path, NULL) : NULL;
}
#else
#include <sys/auxv.h>

extern char **environ;

char **conclave_environment(void) { return environ; }

char *conclave_copy_executable_path(void) {
    const char *path = (const char *)getauxval(AT_EXECFN);
    return path ? realpath(path, NULL) : NULL;
}
#endif

static char **arguments;

char **conclave_arguments(void) { return arguments; }

#if defined(__GLIBC__)
// glibc calls constructors with the arguments of `main`.
__attribute__((constructor)) static void keep_arguments(int count, char **words) {
    (void)count;
    arguments = words;
}
#endif
