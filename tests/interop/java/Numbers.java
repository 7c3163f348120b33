import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Topics whose values are numbers: `BOOTSTRAP read|count TOPIC ISOLATION`, `BOOTSTRAP write TOPIC COUNT`. */
public class Numbers {
    static final int PER_TRANSACTION = 200;

    public static void main(String[] args) throws Exception {
        switch (args[1]) {
            case "read" -> System.out.println(read(args[0], args[2], args[3]));
            case "count" -> System.out.println(read(args[0], args[2], args[3]).size());
            default -> write(args[0], args[2], Integer.parseInt(args[3]));
        }
    }

    static List<String> read(String bootstrap, String topic, String isolation) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "isolation.level", isolation, "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            var partitions = consumer.partitionsFor(topic).stream().map(one -> new TopicPartition(topic, one.partition())).toList();
            consumer.assign(partitions);
            var ends = consumer.endOffsets(partitions);
            List<String> values = new ArrayList<>();
            while (partitions.stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition)))
                consumer.poll(Duration.ofMillis(200)).forEach(record -> values.add(record.value()));
            return values;
        }
    }

    /** Before each transaction that commits comes one of negative numbers that aborts. */
    static void write(String bootstrap, String topic, int count) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "transactional.id", topic);
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            for (int first = 0; first < count; first += PER_TRANSACTION)
                for (boolean commits : List.of(false, true)) {
                    producer.beginTransaction();
                    for (int number = first; number < Math.min(count, first + PER_TRANSACTION); number++)
                        producer.send(new ProducerRecord<>(topic, Integer.toString(number), Integer.toString(commits ? number : -1 - number)));
                    producer.flush();
                    if (commits)
                        producer.commitTransaction();
                    else
                        producer.abortTransaction();
                }
        }
    }
}
