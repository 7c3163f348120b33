import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Writes to every partition with the default settings, and prints the partition and key of each acknowledged record.
 * Kafka's VerifiableProducer turns retries off, and its records are too small to fill a packet.
 *
 * <p>Arguments: BOOTSTRAP TOPIC VALUE PAUSE_MS
 */
public class SteadyProducer {
    public static void main(String[] args) throws InterruptedException {
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0]);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        int partitions = producer.partitionsFor(args[1]).size();
        for (long round = 0; ; round++) {
            String key = "java-" + round;
            for (int partition = 0; partition < partitions; partition++) {
                producer.send(new ProducerRecord<>(args[1], partition, key, args[2]), (written, error) -> {
                    if (error == null) {
                        System.out.println(written.partition() + " " + key);
                    } else {
                        System.err.println(key + ": " + error);
                    }
                });
            }
            Thread.sleep(Long.parseLong(args[3]));
        }
    }
}
