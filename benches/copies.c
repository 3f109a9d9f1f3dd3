// Preloaded by copies.py. Counts what a process copies, zeroes and syncs through the C library, in the file $COUNTS/PID.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <execinfo.h>
#include <fcntl.h>
#include <limits.h>
#include <link.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

// Shorter copies are names and headers. A prime between samples keeps them out of step with the sizes of buffers.
enum { BYTES_MIN = 256, SAMPLE_BYTES = 262139, SAMPLES = 16384, FRAMES = 24 };

static struct {
    _Atomic uint64_t copied_bytes, zeroed_bytes, syncs;
    // A ring with the callers of every SAMPLE_BYTES-th byte, as addresses in the program's symbol table.
    uint64_t samples[SAMPLES][FRAMES];
} *counts;

static void *(*real_memmove)(void *, const void *, size_t);
static void *(*real_memset)(void *, int, size_t);
static _Thread_local int is_sampling;

__attribute__((constructor)) static void begin(void) {
    char path[PATH_MAX];
    void *frame;
    // The first call loads a library, which must not happen inside an allocator.
    backtrace(&frame, 1);
    snprintf(path, sizeof path, "%s/%d", getenv("COUNTS"), getpid());
    int file = open(path, O_RDWR | O_CREAT, 0600);
    if (file < 0 || ftruncate(file, sizeof *counts) != 0) abort();
    counts = mmap(NULL, sizeof *counts, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (counts == MAP_FAILED) abort();
    close(file);
}

// Rust moves values through the stack, and footage is never there. A thread's descriptor is at the top of its stack,
// except for the main thread, whose stack is above everything.
static int is_on_stack(const void *address) {
    uintptr_t at = (uintptr_t)address, bottom = (uintptr_t)__builtin_frame_address(0), top = pthread_self();
    return at >= bottom && (at < top || top < bottom);
}

static void count_copy(size_t bytes) {
    uint64_t before = atomic_fetch_add(&counts->copied_bytes, bytes);
    for (uint64_t sample = before / SAMPLE_BYTES; sample < (before + bytes) / SAMPLE_BYTES; sample++) {
        void *frames[FRAMES];
        is_sampling = 1;
        int depth = backtrace(frames, FRAMES);
        for (int n = 0; n < FRAMES; n++) {
            counts->samples[sample % SAMPLES][n] = n < depth ? (uintptr_t)frames[n] - _r_debug.r_map->l_addr : 0;
        }
        is_sampling = 0;
    }
}

void *memmove(void *to, const void *from, size_t bytes) {
    if (!real_memmove) real_memmove = dlsym(RTLD_NEXT, "memmove");
    if (bytes >= BYTES_MIN && counts && !is_on_stack(to) && !is_on_stack(from) && !is_sampling) count_copy(bytes);
    return real_memmove(to, from, bytes);
}

void *memcpy(void *to, const void *from, size_t bytes) { return memmove(to, from, bytes); }

void *memset(void *to, int value, size_t bytes) {
    if (!real_memset) real_memset = dlsym(RTLD_NEXT, "memset");
    if (bytes >= BYTES_MIN && counts && !is_on_stack(to)) counts->zeroed_bytes += bytes;
    return real_memset(to, value, bytes);
}

static int count_sync(long call, int file) {
    if (counts) counts->syncs++;
    return (int)syscall(call, file);
}

int fsync(int file) { return count_sync(SYS_fsync, file); }
int fdatasync(int file) { return count_sync(SYS_fdatasync, file); }
int syncfs(int file) { return count_sync(SYS_syncfs, file); }
