// Produces keyed records of 256 B with librdkafka and acks=all, at a fixed rate, until SIGTERM. Unlike `load latency`,
// it follows leader changes and runs no consumer.
//
// usage: paced-load BOOTSTRAP TOPIC RECORDS_PER_SECOND BURST PARTITIONS LINGER_MS IN_FLIGHT
// BURST records are due at once. They go to the PARTITIONS in turns, or by their keys if that is 0.
// Prints a line for each record: when it was due, when it ended (both CLOCK_MONOTONIC), and 1 if it was acknowledged.

#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { FLUSH_MS = 5000 };

static atomic_bool is_stopped;
static double began, rate;
static long burst;

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

static double due(long number) { return began + (number - number % burst) / rate; }

static void on_signal(int number) { is_stopped = number; }

static void on_delivery(rd_kafka_t *client, const rd_kafka_message_t *record, void *opaque) {
    printf("%.6f %.6f %d\n", due((long)record->_private), now(), !record->err);
}

static void *poll_deliveries(void *client) {
    while (!is_stopped)
        rd_kafka_poll(client, 100);
    return NULL;
}

static void fail(const char *why) {
    fprintf(stderr, "paced-load: %s\n", why);
    exit(1);
}

int main(int count, char **words) {
    if (count != 8 || (rate = atof(words[3])) <= 0 || (burst = atol(words[4])) < 1)
        fail("usage: BOOTSTRAP TOPIC RECORDS_PER_SECOND BURST PARTITIONS LINGER_MS IN_FLIGHT");
    int partitions = atoi(words[5]);
    const char *settings[][2] = {
        {"bootstrap.servers", words[1]},  {"linger.ms", words[6]}, {"max.in.flight", words[7]}, {"acks", "all"},
        {"socket.nagle.disable", "true"}, {"log_level", "2"},      {"queue.buffering.max.messages", "10000000"},
    };
    char why[256], value[256] = {0};
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++)
        if (rd_kafka_conf_set(conf, settings[i][0], settings[i][1], why, sizeof why))
            fail(why);
    rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
    rd_kafka_t *client = rd_kafka_new(RD_KAFKA_PRODUCER, conf, why, sizeof why);
    if (!client)
        fail(why);
    rd_kafka_topic_t *topic = rd_kafka_topic_new(client, words[2], NULL);
    signal(SIGTERM, on_signal);
    pthread_t poller;
    pthread_create(&poller, NULL, poll_deliveries, client);

    began = now();
    for (long number = 0; !is_stopped; number++) {
        double at = due(number);
        if (at > now())
            clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &(struct timespec){at, (at - (long)at) * 1e9}, NULL);
        int partition = partitions ? number % partitions : RD_KAFKA_PARTITION_UA;
        if (rd_kafka_produce(topic, partition, RD_KAFKA_MSG_F_COPY, value, sizeof value, &number, sizeof number,
                             (void *)number))
            fail(rd_kafka_err2str(rd_kafka_last_error()));
    }
    // Records that are still waiting after the flush are reported as unacknowledged.
    rd_kafka_flush(client, FLUSH_MS);
    rd_kafka_purge(client, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
    rd_kafka_flush(client, FLUSH_MS);
    pthread_join(poller, NULL);
    return 0;
}
