// A library for LD_PRELOAD that reports the live heap of a process, so that the programs under test need no code for it.
//
// A thread listens on the Unix socket HEAP_FOLDER/PID. It answers each connection with the number of bytes that the
// process has allocated and not freed. The library needs glibc 2.33 or later.

#define _GNU_SOURCE
#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static int listener;

static void *answer(void *unused) {
    for (int connection; (connection = accept4(listener, NULL, NULL, SOCK_CLOEXEC)) >= 0; close(connection)) {
        struct mallinfo2 heap = mallinfo2();
        char text[32];
        // The second figure counts the large blocks, which have mappings of their own.
        int length = snprintf(text, sizeof text, "%zu", heap.uordblks + heap.hblkhd);
        send(connection, text, length, MSG_NOSIGNAL);
    }
    return unused;
}

__attribute__((constructor)) static void start(void) {
    const char *folder = getenv("HEAP_FOLDER");
    if (folder == NULL) return;
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof address.sun_path, "%s/%d", folder, getpid());
    // A wrapper script keeps its process id when it executes the real program, and leaves its own socket behind.
    unlink(address.sun_path);
    listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) != 0 || listen(listener, 1) != 0) {
        perror("heap.c cannot listen");
        return;
    }
    // The thread inherits a mask that blocks all signals, which leaves them to the program's own threads.
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pthread_t thread;
    pthread_create(&thread, NULL, answer, NULL);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}
