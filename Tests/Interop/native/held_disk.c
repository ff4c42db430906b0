// Stands in front of the C library (LD_PRELOAD): a disk that stands still as long as the file exists that HELD_DISK names.
// If the file exists that SLOW_DISK names, it holds two numbers of microseconds, and each sync is delayed by a time that
// is drawn uniformly between them.
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static void delay_sync(void) {
    const char *path = getenv("SLOW_DISK");
    FILE *file = path ? fopen(path, "re") : NULL;
    if (!file) return;
    unsigned long least, most, chance;
    if (fscanf(file, "%lu %lu", &least, &most) != 2 || most < least || getentropy(&chance, sizeof chance)) abort();
    fclose(file);
    unsigned long microseconds = least + chance % (most - least + 1);
    struct timespec left = {microseconds / 1000000, microseconds % 1000000 * 1000};
    while (nanosleep(&left, &left) != 0 && errno == EINTR) {}
}

static void wait_for_disk(void) {
    const char *path = getenv("HELD_DISK");
    while (path && access(path, F_OK) == 0) usleep(2000);
    delay_sync();
}

int fdatasync(int file) {
    wait_for_disk();
    return (int)syscall(SYS_fdatasync, file);
}

int fsync(int file) {
    wait_for_disk();
    return (int)syscall(SYS_fsync, file);
}
