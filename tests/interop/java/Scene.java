import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;

import org.apache.kafka.common.Uuid;

/** What the steps of one scene share: a connection, a topic, a group, and producers with their ids and epochs. */
final class Scene {
    /** No server has given this one out. */
    static final long OTHER_PRODUCER_ID = 987_654_321_000L;

    record Identity(long id, short epoch) {
    }

    static final class Producer {
        Identity now = new Identity(OTHER_PRODUCER_ID + 1, (short) 2);
        Identity former = now;
    }

    final String name;
    final Map<String, Integer> sequences = new HashMap<>();
    Wire wire;
    String memberId = "";
    int generation = -1;
    private final String topic;
    private final Uuid topicId;
    private final Map<String, Producer> producers = new HashMap<>();
    private final List<Long> producerIds = new ArrayList<>();

    Scene(String name, String bootstrap, String topic, Uuid topicId) throws IOException {
        this.name = name;
        this.topic = topic;
        this.topicId = topicId;
        wire = new Wire(bootstrap);
    }

    String transactionalId(Step step) {
        return switch (step.text("id", "own")) {
            case "null" -> null;
            case "empty" -> "";
            case "own" -> name + "." + step.text("as", "a");
            default -> name + "." + step.text("id", null);
        };
    }

    String group(Step step) {
        return step.text("group", "").equals("empty") ? "" : name + step.text("group", "");
    }

    String topic(Step step) {
        return step.has("topic") ? name + "-" + step.text("topic", null) : topic;
    }

    Uuid topicId(Step step) {
        return step.has("topic") ? new Uuid(7, 7) : topicId;
    }

    Producer producer(Step step) {
        return producers.computeIfAbsent(step.text("as", "a"), as -> new Producer());
    }

    /** The producer id and epoch that a step sends. */
    Identity identity(Step step) {
        Identity own = step.has("former") ? producer(step).former : producer(step).now;
        return new Identity(step.has("stranger") ? OTHER_PRODUCER_ID : own.id, (short) (own.epoch + step.number("epoch", 0)));
    }

    /** The step's producer goes on with what the server gave it. */
    void adopt(Step step, long id, short epoch) {
        Producer producer = producer(step);
        Identity given = new Identity(id, epoch);
        if (!given.equals(producer.now)) {
            producer.former = producer.now;
            producer.now = given;
        }
    }

    boolean knows(long id) {
        return producerIds.contains(id);
    }

    /** Producer ids are P, Q, R in the order in which the scene meets them. */
    String show(long id) {
        if (id < 0)
            return Long.toString(id);
        if (!knows(id))
            producerIds.add(id);
        return Character.toString('P' + producerIds.indexOf(id));
    }

    String show(long id, int epoch) {
        return show(id) + "/" + epoch;
    }

    /** Without the part of a name that differs from run to run. */
    String shorten(String text) {
        return text.replace(name + ".", "").replace(topic, "topic").replace(name, "");
    }

    static <T> String sorted(Iterable<T> items, Function<T, String> show) {
        List<String> shown = new ArrayList<>();
        items.forEach(item -> shown.add(show.apply(item)));
        return shown.stream().sorted().collect(Collectors.joining(", "));
    }
}
