// A stand-in for kqueue(2) and for the rules of Darwin's sockets, on Linux. It follows xnu 11417:
//
// - A filter is identified by its descriptor and its kind, and each filter has its own event (bsd/man/man2/kqueue.2).
// - Adding a filter again changes its `udata`, but not EV_CLEAR. Deleting a missing filter fails with ENOENT
//   (`kevent_register` in bsd/kern/kern_event.c). Closing a descriptor deletes its filters.
// - EV_EOF means that the filter's direction is shut down, and `fflags` then holds the socket's error
//   (`filt_soread_common` and `filt_sowrite_common` in bsd/kern/uipc_socket.c).
// - A socket that is shut down in both directions refuses options with EINVAL (`sosetoptlock` in the same file).
// - Sending to a closed connection raises SIGPIPE, unless the socket has SO_NOSIGPIPE.
#define _GNU_SOURCE
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "darwin.h"

enum { DESCRIPTORS = 1 << 16 };

// A queue is an epoll instance for the read filters, with a second instance for the write filters. Only one thread uses
// a queue. `filters` is indexed by the kind and the descriptor.
struct queue {
    int sets[2];
    struct { void *udata; uint16_t flags; } filters[2][DESCRIPTORS];
};

static _Atomic(struct queue *) queues[DESCRIPTORS];
static atomic_bool lacks_sigpipe[DESCRIPTORS];

int kqueue(void) {
    struct queue *queue = calloc(1, sizeof *queue);
    for (int kind = 0; kind < 2; kind++) {
        queue->sets[kind] = epoll_create1(EPOLL_CLOEXEC);
        if (queue->sets[kind] < 0 || queue->sets[kind] >= DESCRIPTORS) abort();
    }
    queues[queue->sets[0]] = queue;
    return queue->sets[0];
}

int close(int descriptor) {
    if (descriptor >= 0 && descriptor < DESCRIPTORS) {
        lacks_sigpipe[descriptor] = 0;
        struct queue *queue = atomic_exchange(&queues[descriptor], NULL);
        if (queue) syscall(SYS_close, queue->sets[1]);
        free(queue);
    }
    return (int)syscall(SYS_close, descriptor);
}

static int apply(struct queue *queue, const struct kevent *change) {
    if (change->ident >= DESCRIPTORS) return errno = EBADF, -1;
    int kind = change->filter == EVFILT_WRITE, descriptor = (int)change->ident;
    if (change->flags & EV_DELETE) return epoll_ctl(queue->sets[kind], EPOLL_CTL_DEL, descriptor, NULL);
    struct epoll_event event = {
        .events = (kind ? EPOLLOUT : EPOLLIN | EPOLLRDHUP) | (change->flags & EV_CLEAR ? EPOLLET : 0),
        .data.fd = descriptor,
    };
    if (epoll_ctl(queue->sets[kind], EPOLL_CTL_ADD, descriptor, &event) == 0) {
        queue->filters[kind][descriptor].flags = change->flags;
    } else if (errno != EEXIST) {
        return -1;
    }
    queue->filters[kind][descriptor].udata = change->udata;
    return 0;
}

int kevent(int number, const struct kevent *changes, int change_count, struct kevent *events, int event_count,
           const struct timespec *timeout) {
    struct queue *queue = number >= 0 && number < DESCRIPTORS ? queues[number] : NULL;
    if (!queue) return errno = EBADF, -1;
    for (int index = 0; index < change_count; index++) {
        if (apply(queue, &changes[index]) < 0) return -1;
    }
    if (event_count == 0) return 0;
    struct pollfd sets[2] = {{queue->sets[0], POLLIN, 0}, {queue->sets[1], POLLIN, 0}};
    if (ppoll(sets, 2, timeout, NULL) < 0) return -1;
    int count = 0;
    for (int kind = 0; kind < 2; kind++) {
        // Half of the room is left for the write filters, which busy read filters would otherwise starve.
        struct epoll_event ready[event_count];
        int found = epoll_wait(queue->sets[kind], ready, kind ? event_count - count : event_count / 2, 0);
        for (int index = 0; index < found; index++) {
            int descriptor = ready[index].data.fd;
            int is_over = ready[index].events & (EPOLLHUP | EPOLLRDHUP | EPOLLERR);
            events[count++] = (struct kevent){
                .ident = (uintptr_t)descriptor,
                .filter = kind ? EVFILT_WRITE : EVFILT_READ,
                .flags = queue->filters[kind][descriptor].flags | (is_over ? EV_EOF : 0),
                // Linux cannot tell the error without clearing it, so this number only says that there is one.
                .fflags = ready[index].events & EPOLLERR ? ECONNRESET : 0,
                .udata = queue->filters[kind][descriptor].udata,
            };
        }
    }
    return count;
}

int setsockopt(int socket, int level, int option, const void *value, socklen_t size) {
    // Linux also reports POLLHUP for a socket that has never been connected, but no POLLRDHUP.
    struct pollfd state = {socket, POLLRDHUP, 0};
    if (poll(&state, 1, 0) == 1 && state.revents & POLLHUP && state.revents & POLLRDHUP) return errno = EINVAL, -1;
    if (level == SOL_SOCKET && option == SO_NOSIGPIPE && socket >= 0 && socket < DESCRIPTORS) {
        lacks_sigpipe[socket] = *(const int *)value != 0;
        return 0;
    }
    if (level == IPPROTO_TCP && option == TCP_RXT_CONNDROPTIME) {
        int milliseconds = *(const int *)value * 1000;
        return (int)syscall(SYS_setsockopt, socket, level, TCP_USER_TIMEOUT, &milliseconds, sizeof milliseconds);
    }
    return (int)syscall(SYS_setsockopt, socket, level, option, value, size);
}

ssize_t send(int socket, const void *bytes, size_t count, int flags) {
    if (socket >= 0 && socket < DESCRIPTORS && lacks_sigpipe[socket]) flags |= MSG_NOSIGNAL;
    return sendto(socket, bytes, count, flags, NULL, 0);
}
