// The names that Darwin's branches of the poller and the sockets need. The numbers are those of xnu's headers.
#pragma once
#include <netinet/tcp.h>
#include <stdint.h>
#include <time.h>

struct kevent {
    uintptr_t ident;
    int16_t filter;
    uint16_t flags;
    uint32_t fflags;
    intptr_t data;
    void *udata;
};

#define EVFILT_READ (-1)
#define EVFILT_WRITE (-2)
#define EV_ADD 0x0001
#define EV_DELETE 0x0002
#define EV_CLEAR 0x0020
#define EV_EOF 0x8000

#define SO_NOSIGPIPE 0x1022
#define TCP_RXT_CONNDROPTIME 0x80
// Linux has another option with Darwin's number, so this one uses the number of its Linux counterpart.
#define TCP_KEEPALIVE TCP_KEEPIDLE

int kqueue(void);
int kevent(int queue, const struct kevent *changes, int change_count, struct kevent *events, int event_count,
           const struct timespec *timeout);
