import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

import com.fasterxml.jackson.databind.JsonNode;

import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The step `share`. */
class Share {
    static Object run(String bootstrap, JsonNode request) throws Exception {
        Map<String, Object> config = Login.config(bootstrap,
            Map.of("group.id", request.get("group").textValue(), "share.acknowledgement.mode", "explicit"));
        List<Object> delivered = new ArrayList<>();
        Instant deadline = Instant.now().plusSeconds(Client.TIMEOUT_S);
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(request.get("topic").textValue()));
            while (delivered.size() < request.get("count").intValue() && Instant.now().isBefore(deadline)) {
                for (var record : consumer.poll(Duration.ofMillis(100))) {
                    delivered.add(List.of(record.offset(), record.deliveryCount().get(), record.value()));
                    consumer.acknowledge(record, outcome(record, request));
                }
                for (var error : consumer.commitSync().values())
                    if (error.isPresent())
                        throw error.get();
            }
        }
        return delivered;
    }

    static AcknowledgeType outcome(ConsumerRecord<?, ?> record, JsonNode request) {
        if (record.offset() == request.get("release").longValue() && record.deliveryCount().get() == 1)
            return AcknowledgeType.RELEASE;
        return record.offset() == request.get("reject").longValue() ? AcknowledgeType.REJECT : AcknowledgeType.ACCEPT;
    }
}
