import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

import com.fasterxml.jackson.databind.JsonNode;

import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The step `transact`: a script of calls, with an answer for each. */
final class Transact {
    private final String bootstrap;
    private final JsonNode request;
    private final Map<String, KafkaProducer<String, String>> producers = new HashMap<>();

    private Transact(String bootstrap, JsonNode request) {
        this.bootstrap = bootstrap;
        this.request = request;
    }

    static Object run(String bootstrap, JsonNode request) {
        Transact transact = new Transact(bootstrap, request);
        List<Object> answers = new ArrayList<>();
        for (JsonNode call : request.get("script"))
            try {
                answers.add(transact.play(call));
            } catch (Exception error) {
                answers.add(error + " " + error.getCause());
            }
        transact.producers.values().forEach(producer -> producer.close(Duration.ZERO));
        return answers;
    }

    private Object play(JsonNode call) throws Exception {
        String name = call.path("producer").asText();
        var producer = producers.get(name);
        switch (call.get("do").textValue()) {
            case "init" -> {
                Map<String, Object> config = Login.config(bootstrap, Map.of("transactional.id", request.get("id").textValue()));
                producers.put(name, new KafkaProducer<>(config, new StringSerializer(), new StringSerializer()));
                producers.get(name).initTransactions();
            }
            case "begin" -> producer.beginTransaction();
            case "send" -> {
                for (JsonNode value : call.get("values"))
                    Client.await(producer.send(new ProducerRecord<>(call.get("topic").textValue(), value.textValue())));
            }
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            case "read" -> {
                try (var consumer = consumer(Map.of("isolation.level", call.get("isolation").textValue()))) {
                    consumer.assign(List.of(new TopicPartition(call.get("topic").textValue(), 0)));
                    return poll(consumer, call).stream().map(ConsumerRecord::value).toList();
                }
            }
            case "copy" -> copy(producer, call);
            default -> throw new IllegalArgumentException(call.toString());
        }
        return null;
    }

    private void copy(KafkaProducer<String, String> producer, JsonNode call) throws Exception {
        String topic = call.get("topic").textValue();
        try (var consumer = consumer(Map.of("isolation.level", "read_committed", "group.id", request.get("id").textValue(),
            "group.protocol", request.get("protocol").textValue()))) {
            consumer.subscribe(List.of(topic));
            var records = poll(consumer, call);
            producer.beginTransaction();
            for (var record : records)
                Client.await(producer.send(new ProducerRecord<>(call.get("to").textValue(), record.value().toUpperCase())));
            var next = new OffsetAndMetadata(records.get(records.size() - 1).offset() + 1);
            producer.sendOffsetsToTransaction(Map.of(new TopicPartition(topic, 0), next), consumer.groupMetadata());
            if (call.get("commit").booleanValue())
                producer.commitTransaction();
            else
                producer.abortTransaction();
        }
    }

    private KafkaConsumer<String, String> consumer(Map<String, Object> more) throws Exception {
        Map<String, Object> config = Login.config(bootstrap, more);
        config.putAll(Map.of("enable.auto.commit", false, "auto.offset.reset", "earliest", "max.poll.records", 1, "fetch.max.wait.ms", 100));
        return new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    }

    private static List<ConsumerRecord<String, String>> poll(KafkaConsumer<String, String> consumer, JsonNode call) {
        List<ConsumerRecord<String, String>> records = new ArrayList<>();
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(Client.TIMEOUT_S);
        while (records.size() < call.get("count").intValue() && System.nanoTime() < deadline)
            consumer.poll(Duration.ofMillis(100)).forEach(records::add);
        return records;
    }
}
