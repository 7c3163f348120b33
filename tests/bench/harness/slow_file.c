// A file whose reads and writes take a fixed time, for a loop device on kernels without dm-delay. Needs root.
//
//   slow_file BACKING MOUNT_POINT MICROSECONDS     covers the file MOUNT_POINT, prints a line, and serves until it is unmounted
//
// It speaks FUSE's protocol itself. Each request is carried out at once in the page cache of BACKING, and only its reply is delayed,
// so any number of them overlap, as on a network disk.

#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { REQUEST_BYTES_MAX = 1 << 20, PAGE_BYTES = 4096, IN_FLIGHT_MAX = 1024 };
// Lets direct writes overlap. Headers before Linux 6.2 lack it.
enum { PARALLEL_DIRECT_WRITES = 1 << 6 };

struct reply {
    struct reply *next;
    double due;
    struct fuse_out_header header;
    char body[];
};

static struct reply *first, *last;

static long checked(long result, const char *call) {
    if (result < 0) err(1, "%s", call);
    return result;
}

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

// Queues a reply, and returns its zeroed body.
static void *reply_to(const struct fuse_in_header *request, double due, int error, size_t size) {
    struct reply *reply = calloc(1, sizeof *reply + size);
    if (!reply) err(1, "calloc");
    reply->due = due;
    reply->header = (struct fuse_out_header){sizeof reply->header + size, -error, request->unique};
    last = first ? (last->next = reply) : (first = reply);
    return reply->body;
}

static void serve(const struct fuse_in_header *request, int backing, double due) {
    const void *arguments = request + 1;
    switch (request->opcode) {
    case FUSE_INIT:
        *(struct fuse_init_out *)reply_to(request, due, 0, sizeof(struct fuse_init_out)) = (struct fuse_init_out){
            .major = FUSE_KERNEL_VERSION, .minor = 31, .flags = FUSE_ASYNC_DIO | FUSE_BIG_WRITES | FUSE_MAX_PAGES,
            .max_background = IN_FLIGHT_MAX, .congestion_threshold = IN_FLIGHT_MAX,
            .max_write = REQUEST_BYTES_MAX, .max_pages = REQUEST_BYTES_MAX / PAGE_BYTES};
        break;
    case FUSE_GETATTR: {
        struct fuse_attr_out *out = reply_to(request, due, 0, sizeof *out);
        out->attr_valid = 1 << 30;
        out->attr = (struct fuse_attr){.ino = 1, .size = lseek(backing, 0, SEEK_END), .mode = S_IFREG | 0600, .nlink = 1};
        break;
    }
    case FUSE_OPEN:
        ((struct fuse_open_out *)reply_to(request, due, 0, sizeof(struct fuse_open_out)))->open_flags =
            FOPEN_DIRECT_IO | PARALLEL_DIRECT_WRITES;
        break;
    case FUSE_READ: {
        const struct fuse_read_in *in = arguments;
        checked(pread(backing, reply_to(request, due, 0, in->size), in->size, in->offset), "pread");
        break;
    }
    case FUSE_WRITE: {
        const struct fuse_write_in *in = arguments;
        struct fuse_write_out *out = reply_to(request, due, 0, sizeof *out);
        out->size = checked(pwrite(backing, in + 1, in->size, in->offset), "pwrite");
        break;
    }
    case FUSE_FORGET:
    case FUSE_BATCH_FORGET:
    case FUSE_INTERRUPT:
        break;
    default:
        // The kernel then takes flushes and syncs for successful, and sends no more of them.
        reply_to(request, due, ENOSYS, 0);
    }
}

int main(int count, char **words) {
    if (count != 4) errx(2, "usage: slow_file BACKING MOUNT_POINT MICROSECONDS");
    int backing = checked(open(words[1], O_RDWR), words[1]);
    int device = checked(open("/dev/fuse", O_RDWR | O_NONBLOCK), "/dev/fuse");
    double latency = atof(words[3]) / 1e6;
    char options[100];
    snprintf(options, sizeof options, "fd=%d,rootmode=%o,user_id=0,group_id=0", device, S_IFREG);
    checked(mount("slow_file", words[2], "fuse", 0, options), "mount");
    prctl(PR_SET_TIMERSLACK, 1);
    puts("mounted");
    fflush(stdout);
    static _Alignas(8) char request[REQUEST_BYTES_MAX + PAGE_BYTES];
    for (;;) {
        while (first && first->due <= now()) {
            struct reply *reply = first;
            // An error means that the request was interrupted.
            if (write(device, &reply->header, reply->header.len) < 0 && errno != ENOENT) warn("reply");
            first = reply->next;
            free(reply);
        }
        if (read(device, request, sizeof request) > 0) {
            serve((struct fuse_in_header *)request, backing, now() + latency);
        } else if (errno == ENODEV) {
            return 0;
        } else {
            double wait = first ? first->due - now() : 0.5;
            ppoll(&(struct pollfd){device, POLLIN, 0}, 1, &(struct timespec){0, wait > 0 ? wait * 1e9 : 0}, NULL);
        }
    }
}
