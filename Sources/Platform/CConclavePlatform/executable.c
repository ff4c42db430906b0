// Xcode cannot link a target that has headers only, so this one needs a source file.

#include "CConclavePlatform.h"

#include <stdlib.h>

#if defined(__APPLE__)
#include <limits.h>
#include <mach-o/dyld.h>

char *conclave_copy_executable_path(void) {
    char path[PATH_MAX];
    uint32_t size = sizeof path;
    return _NSGetExecutablePath(path, &size) == 0 ? realpath(path, NULL) : NULL;
}
#else
#include <sys/auxv.h>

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
