// A TCP relay on loopback that holds everything back for a fixed time, in both directions. Linux only.
//
//     relay [-o] [-r BYTES_PER_SECOND] MICROSECONDS PORT…
//
// Listens at a free port for each PORT, prints those in one line, and ends when its standard input does.
// It accepts at once, as a sidecar proxy does. With -o the first bytes wait a round trip longer, for TCP's handshake.
// -r limits each direction of each connection. One queue, sorted by the time that is due, and one timer serve all.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

enum {
    descriptor_limit = 16384,
    // A side is not read while so many of its bytes are held.
    held_limit_bytes = 4 << 20,
    // With a rate, bytes arrive in small pieces, and the sender soon feels that the link is full.
    slow_piece_bytes = 8 << 10,
    slow_buffer_bytes = 64 << 10,
};

// What one read has brought. Without bytes it is the end of the connection.
struct piece {
    struct piece *next;
    int64_t due_nanoseconds;
    int to;
    uint64_t connection;
    size_t size, sent;
    char bytes[];
};

struct queue {
    struct piece *first, *last;
};

static struct side {
    int target_port;      // Of a listener; otherwise 0.
    uint64_t connection;  // Descriptors are used again, these numbers are not; 0 if closed.
    int peer, has_ended;
    uint32_t events;
    size_t held_bytes;
    int64_t free_nanoseconds;  // From when on the link can take more bytes of this side.
    struct queue unsent;  // Due, but the socket has not taken it yet.
} sides[descriptor_limit];

static struct queue delayed;
static int poller;
static int64_t delay_nanoseconds, opening_nanoseconds, bytes_per_second;

static int checked(int result, const char *what) {
    if (result >= 0) return result;
    perror(what);
    exit(1);
}

static int64_t now_nanoseconds(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000000000LL + time.tv_nsec;
}

static struct sockaddr_in loopback(int port) {
    return (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
}

static void push(struct queue *queue, struct piece *piece) {
    piece->next = NULL;
    if (queue->first) queue->last->next = piece;
    else queue->first = piece;
    queue->last = piece;
}

// Behind all pieces that are due no later, so the bytes of a connection keep their order.
static void insert(struct queue *queue, struct piece *piece) {
    if (!queue->first || queue->last->due_nanoseconds <= piece->due_nanoseconds) {
        push(queue, piece);
        return;
    }
    struct piece **place = &queue->first;
    while ((*place)->due_nanoseconds <= piece->due_nanoseconds) place = &(*place)->next;
    piece->next = *place;
    *place = piece;
}

static struct piece *pop(struct queue *queue) {
    struct piece *piece = queue->first;
    queue->first = piece->next;
    return piece;
}

static void watch(int descriptor, uint32_t events) {
    uint32_t before = sides[descriptor].events;
    if (events == before) return;
    struct epoll_event event = {.events = events, .data.fd = descriptor};
    int operation = !before ? EPOLL_CTL_ADD : events ? EPOLL_CTL_MOD : EPOLL_CTL_DEL;
    checked(epoll_ctl(poller, operation, descriptor, &event), "relay: epoll_ctl");
    sides[descriptor].events = events;
}

static void watch_side(int descriptor) {
    struct side *side = &sides[descriptor];
    size_t on_the_way = bytes_per_second * delay_nanoseconds / 1000000000;
    size_t limit = bytes_per_second ? on_the_way + slow_buffer_bytes : held_limit_bytes;
    int reads = !side->has_ended && side->held_bytes < limit;
    watch(descriptor, (reads ? EPOLLIN : 0) | (side->unsent.first ? EPOLLOUT : 0));
}

static void close_both(int descriptor) {
    int both[] = {descriptor, sides[descriptor].peer};
    for (int index = 0; index < 2; index++) {
        struct side *side = &sides[both[index]];
        while (side->unsent.first) free(pop(&side->unsent));
        *side = (struct side){0};
        close(both[index]);
    }
}

static void accept_one(int listener) {
    static uint64_t connections;
    int client = checked(accept(listener, NULL, NULL), "relay: accept");
    int server = checked(socket(AF_INET, SOCK_STREAM, 0), "relay: socket"), yes = 1;
    struct sockaddr_in target = loopback(sides[listener].target_port);
    if (connect(server, (struct sockaddr *)&target, sizeof target) < 0) {
        close(client);
        close(server);
        return;
    }
    int both[] = {client, server};
    connections++;
    for (int index = 0; index < 2; index++) {
        setsockopt(both[index], IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
        sides[both[index]] = (struct side){.connection = connections, .peer = both[1 - index]};
        watch_side(both[index]);
    }
    sides[client].free_nanoseconds = now_nanoseconds() + opening_nanoseconds;
}

static void read_from(int descriptor) {
    static char buffer[1 << 18];
    struct side *side = &sides[descriptor];
    int64_t now = now_nanoseconds();
    ssize_t result = recv(descriptor, buffer, bytes_per_second ? slow_piece_bytes : sizeof buffer, MSG_DONTWAIT);
    if (result < 0 && errno == EAGAIN) return;
    size_t size = result > 0 ? result : 0;
    if (side->free_nanoseconds < now) side->free_nanoseconds = now;
    if (bytes_per_second) side->free_nanoseconds += size * 1000000000LL / bytes_per_second;
    int64_t due = side->free_nanoseconds + delay_nanoseconds;
    struct piece *piece = malloc(sizeof *piece + size);
    if (!piece) checked(-1, "relay: malloc");
    *piece = (struct piece){.due_nanoseconds = due, .to = side->peer, .connection = side->connection, .size = size};
    memcpy(piece->bytes, buffer, size);
    insert(&delayed, piece);
    side->held_bytes += size;
    side->has_ended = size == 0;
    watch_side(descriptor);
}

static void write_to(int descriptor) {
    struct side *side = &sides[descriptor];
    for (struct piece *piece; (piece = side->unsent.first);) {
        size_t rest = piece->size - piece->sent;
        ssize_t sent = rest ? send(descriptor, piece->bytes + piece->sent, rest, MSG_DONTWAIT | MSG_NOSIGNAL) : 0;
        if (sent < 0 && errno == EAGAIN) break;
        if (sent <= 0) {
            close_both(descriptor);
            return;
        }
        piece->sent += sent;
        sides[side->peer].held_bytes -= sent;
        if (piece->sent == piece->size) free(pop(&side->unsent));
    }
    watch_side(descriptor);
    watch_side(side->peer);
}

static void deliver_due(void) {
    while (delayed.first && delayed.first->due_nanoseconds <= now_nanoseconds()) {
        struct piece *piece = pop(&delayed);
        if (sides[piece->to].connection == piece->connection) {
            push(&sides[piece->to].unsent, piece);
            write_to(piece->to);
        } else {
            free(piece);
        }
    }
}

// Returns the port at which clients reach the target.
static int listen_for(int target_port) {
    int listener = checked(socket(AF_INET, SOCK_STREAM, 0), "relay: socket");
    struct sockaddr_in address = loopback(0);
    socklen_t size = sizeof address;
    checked(bind(listener, (struct sockaddr *)&address, size), "relay: bind");
    checked(listen(listener, SOMAXCONN), "relay: listen");
    checked(getsockname(listener, (struct sockaddr *)&address, &size), "relay: getsockname");
    sides[listener].target_port = target_port;
    watch(listener, EPOLLIN);
    return ntohs(address.sin_port);
}

int main(int count, char **words) {
    int opens_slowly = 0, option;
    while ((option = getopt(count, words, "or:")) == 'o' || option == 'r') {
        if (option == 'o') opens_slowly = 1;
        else bytes_per_second = atoll(optarg);
    }
    if (option != -1 || count - optind < 2 || bytes_per_second < 0) {
        fputs("usage: relay [-o] [-r BYTES_PER_SECOND] MICROSECONDS PORT...\n", stderr);
        return 2;
    }
    delay_nanoseconds = atoll(words[optind]) * 1000;
    opening_nanoseconds = opens_slowly ? 2 * delay_nanoseconds : 0;
    // No descriptor lies beyond the table of sides.
    struct rlimit limit;
    checked(getrlimit(RLIMIT_NOFILE, &limit), "relay: getrlimit");
    limit.rlim_cur = limit.rlim_max < descriptor_limit ? limit.rlim_max : descriptor_limit;
    checked(setrlimit(RLIMIT_NOFILE, &limit), "relay: setrlimit");
    poller = checked(epoll_create1(0), "relay: epoll_create1");
    int timer = checked(timerfd_create(CLOCK_MONOTONIC, 0), "relay: timerfd_create");
    watch(timer, EPOLLIN);
    watch(STDIN_FILENO, EPOLLIN);
    for (int index = optind + 1; index < count; index++) printf("%d ", listen_for(atoi(words[index])));
    puts("");
    fflush(stdout);

    int64_t armed = 0;
    for (;;) {
        struct epoll_event events[64];
        int ready = epoll_wait(poller, events, 64, -1);
        if (ready < 0 && errno != EINTR) checked(ready, "relay: epoll_wait");
        for (int index = 0; index < ready; index++) {
            int descriptor = events[index].data.fd;
            struct side *side = &sides[descriptor];
            if (descriptor == STDIN_FILENO) return 0;
            if (side->target_port) accept_one(descriptor);
            if (side->connection && side->unsent.first) write_to(descriptor);
            if (side->connection && side->events & EPOLLIN) read_from(descriptor);
        }
        deliver_due();
        // Setting the timer also takes back that it has fired.
        int64_t due = delayed.first ? delayed.first->due_nanoseconds : 0;
        if (due == armed) continue;
        struct itimerspec time = {.it_value = {due / 1000000000, due % 1000000000}};
        checked(timerfd_settime(timer, TFD_TIMER_ABSTIME, &time, NULL), "relay: timerfd_settime");
        armed = due;
    }
}
