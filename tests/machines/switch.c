/*
 * The lines between districts, for kernels without netem: an Ethernet switch that delays every frame and loses some.
 *
 * switch TAP...    joins these tap devices. Each line "MILLISECONDS LOST_OF_A_THOUSAND" on its input sets the lines anew, and it ends
 *                  with its input. Taps take no offloads, so a frame is one packet of TCP, as on a wire.
 */
#include <err.h>
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { PORTS_MAX = 8, FRAMES_MAX = 1 << 15, FRAME_BYTES = 1522, AT_ONCE = 64, SENDERS_MAX = 64, ADDRESS_BYTES = 6 };

/* Frames on their way, the oldest first. */
static struct frame {
    long long due_us;
    int port, length;
    unsigned char bytes[FRAME_BYTES];
} frames[FRAMES_MAX];
static unsigned first, end;

static struct {
    unsigned char address[ADDRESS_BYTES];
    int port;
} senders[SENDERS_MAX];
static int sender_count, port_count, delay_ms, lost;
/* The input, and then the ports, from 1. */
static struct pollfd files[1 + PORTS_MAX] = { { .fd = STDIN_FILENO, .events = POLLIN } };

static long long now_us(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000LL + now.tv_nsec / 1000;
}

/* 0 where it is not known. */
static int port_of(const unsigned char *address) {
    for (int at = 0; at < sender_count; at++)
        if (!memcmp(senders[at].address, address, ADDRESS_BYTES))
            return senders[at].port;
    return 0;
}

static void receive(int port) {
    for (int count = 0; count < AT_ONCE && end - first < FRAMES_MAX; count++) {
        struct frame *frame = &frames[end % FRAMES_MAX];
        frame->length = (int)read(files[port].fd, frame->bytes, FRAME_BYTES);
        if (frame->length < 2 * ADDRESS_BYTES)
            return;
        if (!port_of(frame->bytes + ADDRESS_BYTES) && sender_count < SENDERS_MAX) {
            memcpy(senders[sender_count].address, frame->bytes + ADDRESS_BYTES, ADDRESS_BYTES);
            senders[sender_count++].port = port;
        }
        frame->port = port;
        frame->due_us = now_us() + 1000LL * delay_ms;
        if (rand() % 1000 >= lost)
            end++;
    }
}

static void deliver(const struct frame *frame) {
    int to = port_of(frame->bytes);
    for (int port = 1; port <= port_count; port++)
        if (port != frame->port && (!to || port == to) && write(files[port].fd, frame->bytes, frame->length) < 0)
            warn("a frame for port %d", port);
}

int main(int count, char **words) {
    port_count = count - 1;
    if (port_count > PORTS_MAX)
        errx(2, "at most %d taps", PORTS_MAX);
    for (int port = 1; port <= port_count; port++) {
        struct ifreq tap = { .ifr_flags = IFF_TAP | IFF_NO_PI };
        snprintf(tap.ifr_name, IFNAMSIZ, "%s", words[port]);
        files[port] = (struct pollfd){ .fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK), .events = POLLIN };
        if (ioctl(files[port].fd, TUNSETIFF, &tap) < 0)
            err(1, "%s", words[port]);
    }
    setbuf(stdin, NULL);
    for (char line[64];;) {
        long long now = now_us();
        for (; first != end && frames[first % FRAMES_MAX].due_us <= now; first++)
            deliver(&frames[first % FRAMES_MAX]);
        poll(files, count, first == end ? -1 : (int)((frames[first % FRAMES_MAX].due_us - now + 999) / 1000));
        if (files[0].revents && (!fgets(line, sizeof line, stdin) || sscanf(line, "%d %d", &delay_ms, &lost) != 2))
            return 0;
        for (int port = 1; port <= port_count; port++)
            if (files[port].revents)
                receive(port);
    }
}
