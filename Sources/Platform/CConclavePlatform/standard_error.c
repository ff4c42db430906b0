// Remembers which file was the standard error when the process started. Swift cannot run code before `main`.

#include "CConclavePlatform.h"

#include <fcntl.h>
#include <sys/stat.h>

static int was_inherited;
static struct stat inherited;

__attribute__((constructor)) static void remember_standard_error(void) {
    // A descriptor that is closed on exec cannot have been inherited, so another library has opened it.
    int flags = fcntl(2, F_GETFD);
    was_inherited = flags >= 0 && !(flags & FD_CLOEXEC) && fstat(2, &inherited) == 0;
}

int conclave_has_standard_error(void) {
    struct stat now;
    return was_inherited && fstat(2, &now) == 0 && now.st_dev == inherited.st_dev && now.st_ino == inherited.st_ino;
}
