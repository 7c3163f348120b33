import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Kafka's Java consumer without a group. See ../../README.md. */
public class Consumer {
    public static void main(String[] args) {
        Map<String, Object> config = Map.of("bootstrap.servers", args[0], "client.rack", args[1],
            "auto.offset.reset", "earliest", "isolation.level", "read_committed");
        List<TopicPartition> partitions = Arrays.stream(args).skip(2).map(topic -> new TopicPartition(topic, 0)).toList();
        Map<TopicPartition, Long> ends = new HashMap<>();
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(partitions);
            while (true) {
                for (var record : consumer.poll(Duration.ofMillis(500)))
                    System.out.println("record " + record.topic() + " " + record.offset() + " " + record.value());
                for (TopicPartition partition : partitions)
                    if (consumer.currentLag(partition).orElse(1) == 0) {
                        Long position = consumer.position(partition);
                        if (!position.equals(ends.put(partition, position)))
                            System.out.println("end " + partition.topic() + " " + position);
                    }
            }
        }
    }
}
