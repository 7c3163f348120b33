import java.time.Duration;
import java.util.Arrays;
import java.util.Map;

import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.streams.tests.SmokeTestDriver;

/**
 * Writes the input of Kafka Streams' smoke test, and runs its verification once the application has caught up. The only
 * argument is the bootstrap server.
 *
 * The verification reads each partition's end offset and then its last stable offset, and fails if the second is larger.
 * That happens with any broker while the application still writes.
 */
public class SmokeDriver {
    static final int KEYS = 20;
    static final int RECORDS_PER_KEY = 1000;
    /** Longer than the group takes to replace a killed instance. */
    static final Duration QUIET_PERIOD = Duration.ofSeconds(15);

    public static void main(String[] args) throws Exception {
        var input = SmokeTestDriver.generate(args[0], KEYS, RECORDS_PER_KEY, Duration.ofSeconds(90));
        awaitLastOutput(args[0]);
        SmokeTestDriver.verify(args[0], input, RECORDS_PER_KEY, true);
    }

    static void awaitLastOutput(String bootstrap) throws InterruptedException {
        var bytes = new ByteArrayDeserializer();
        try (var consumer = new KafkaConsumer<>(Map.<String, Object>of("bootstrap.servers", bootstrap), bytes, bytes)) {
            var partitions = Arrays.stream(SmokeTestDriver.topics())
                .flatMap(topic -> consumer.partitionsFor(topic).stream())
                .map(info -> new TopicPartition(info.topic(), info.partition()))
                .toList();
            Map<TopicPartition, Long> before, after = consumer.endOffsets(partitions);
            do {
                before = after;
                Thread.sleep(QUIET_PERIOD.toMillis());
                after = consumer.endOffsets(partitions);
            } while (!after.equals(before));
        }
    }
}
