import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;

import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.CompressionType;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.MemoryRecordsBuilder;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Kafka's own clients, which stay alive while one server takes the place of another.
 *
 *   java -cp "LIBS/*" Witness.java BOOTSTRAP BOOTSTRAP-WITH-SCRAM REPLICATION-FACTOR
 *
 * Each line of input is a command. Its output ends with a line "done".
 */
public class Witness {
    static final TopicPartition ORDERS = new TopicPartition("orders", 0);
    static final TopicPartition PAYMENTS = new TopicPartition("payments", 0);
    static final TopicPartition PROFILES = new TopicPartition("profiles", 0);
    static final long LONG_AGO = 1_400_000_000_000L;
    static String bootstrap;
    static Admin admin;
    static KafkaProducer<String, String> open;
    static final List<KafkaConsumer<String, String>> members = new ArrayList<>();

    public static void main(String[] args) throws Exception {
        bootstrap = args[0];
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; System.out.println("done")) {
            String[] words = line.split(" ", 2);
            admin = Admin.create(with());
            try {
                switch (words[0]) {
                    case "create" -> create(Short.parseShort(args[2]));
                    case "old-segments" -> oldSegments(Path.of(words[1]));
                    case "write" -> write();
                    case "tell" -> tell(args[1]);
                    case "go-on" -> goOn();
                    default -> throw new IllegalArgumentException(line);
                }
            } catch (Exception failure) {
                failure.printStackTrace();
                System.exit(1);
            }
            admin.close(Duration.ZERO);
        }
        System.exit(0);
    }

    static void create(short replicas) throws Exception {
        admin.createTopics(List.of(
            new NewTopic("ancient", 1, replicas).configs(Map.of("retention.ms", "-1")),
            new NewTopic("orders", 3, replicas).configs(Map.of("max.message.bytes", "2000000")),
            new NewTopic("payments", 1, replicas),
            new NewTopic("empty", 1, replicas),
            new NewTopic("jobs", 1, replicas),
            new NewTopic("deleted", 1, replicas),
            new NewTopic("profiles", 1, replicas).configs(Map.of("cleanup.policy", "compact", "segment.ms", "50",
                "min.cleanable.dirty.ratio", "0.01")))).all().get();
        until(() -> end(new TopicPartition("ancient", 0)) == 0);
    }

    /** What Kafka 0.8 to 0.10 has left there, written by the code with which Kafka still reads it. It is stopped. */
    static void oldSegments(Path folder) throws Exception {
        long offset = 0;
        for (byte magic = 0; magic <= 1; magic++) {
            Path path = folder.resolve(String.format("%020d.log", offset));
            try (FileChannel file = FileChannel.open(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
                for (String codec : List.of("none", "gzip", "snappy", "lz4"))
                    for (TimestampType clock : List.of(TimestampType.CREATE_TIME, TimestampType.LOG_APPEND_TIME)) {
                        MemoryRecordsBuilder builder = MemoryRecords.builder(ByteBuffer.allocate(1 << 16), magic,
                            Compression.of(CompressionType.forName(codec)).build(), clock, offset,
                            LONG_AGO + offset + 99);
                        // With gaps, as after a compaction.
                        for (int i = 0; i < 50; i++, offset += 1 + i % 7 / 6)
                            builder.appendWithOffset(offset, LONG_AGO + offset, i == 3 ? null : ("k" + i).getBytes(),
                                i == 4 ? null : ("v" + magic + " " + codec + " " + offset).getBytes());
                        builder.build().writeFullyTo(file);
                    }
            }
        }
        try (var files = Files.list(folder)) {
            for (Path file : files.filter(it -> it.toString().endsWith("index")).toList())
                Files.delete(file);
        }
    }

    static void write() throws Exception {
        admin.deleteTopics(List.of("deleted")).all().get();
        admin.createPartitions(Map.of("orders", NewPartitions.increaseTo(4))).all().get();
        try (var producer = producer("compression.type", "zstd")) {
            for (int i = 0; i < 100; i++) {
                var order = new ProducerRecord<>("orders", i % 3, "order-" + i, "x".repeat(i));
                order.headers().add("trace", ("t" + i).getBytes());
                producer.send(order);
                producer.send(new ProducerRecord<>("ancient", "new-" + i, "v2"));
                producer.send(new ProducerRecord<>("profiles", "user-" + i % 10, i == 99 ? null : "version " + i));
            }
            producer.flush();
            Thread.sleep(100);
            producer.send(new ProducerRecord<>("profiles", "last", "in the active segment")).get();
        }
        admin.deleteRecords(Map.of(new TopicPartition("orders", 1), RecordsToDelete.beforeOffset(5))).all().get();
        writeAccess();
        writeGroups();
        writeTransactions();
        until(() -> read(PROFILES, "read_uncommitted").size() == 11);
    }

    static void writeAccess() throws Exception {
        var pattern = new ResourcePattern(ResourceType.TOPIC, "ord", PatternType.PREFIXED);
        var removed = new AclBinding(pattern, entry("User:eve", AclPermissionType.ALLOW));
        admin.createAcls(List.of(removed, new AclBinding(pattern, entry("User:alice", AclPermissionType.ALLOW)),
            new AclBinding(pattern, entry("User:bob", AclPermissionType.DENY)))).all().get();
        admin.deleteAcls(List.of(removed.toFilter())).all().get();
        admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion("alice",
            new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096), "her-password"))).all().get();
        Map<String, String> anyOfBobs = new HashMap<>(Map.of("user", "bob"));
        anyOfBobs.put("client-id", null);
        admin.alterClientQuotas(List.of(new ClientQuotaAlteration(new ClientQuotaEntity(anyOfBobs),
            List.of(new ClientQuotaAlteration.Op("producer_byte_rate", 1024.0))))).all().get();
        set(new ConfigResource(ConfigResource.Type.BROKER, ""), "log.retention.ms", "999999999");
        set(new ConfigResource(ConfigResource.Type.GROUP, "consumer"), "consumer.session.timeout.ms", "59000");
    }

    static void writeGroups() throws Exception {
        for (String protocol : List.of("classic", "consumer")) {
            var member = consumer("group.id", protocol, "group.protocol", protocol);
            member.subscribe(List.of("orders"));
            until(() -> !member.poll(Duration.ofMillis(50)).isEmpty());
            member.commitSync(Map.of(ORDERS, new OffsetAndMetadata(7, Optional.of(0), "by " + protocol)));
            members.add(member);
        }
        try (var producer = producer()) {
            for (String value : List.of("accepted", "released", "rejected"))
                producer.send(new ProducerRecord<>("jobs", value));
        }
        set(new ConfigResource(ConfigResource.Type.GROUP, "share"), "share.auto.offset.reset", "earliest");
        try (var share = shareConsumer()) {
            var records = firstRecords(share);
            share.acknowledge(records.get(0), AcknowledgeType.ACCEPT);
            share.acknowledge(records.get(1), AcknowledgeType.RELEASE);
            share.acknowledge(records.get(2), AcknowledgeType.REJECT);
            share.commitSync();
        }
    }

    static KafkaShareConsumer<String, String> shareConsumer() {
        var share = new KafkaShareConsumer<>(with("group.id", "share", "share.acknowledgement.mode", "explicit"),
            new StringDeserializer(), new StringDeserializer());
        share.subscribe(List.of("jobs"));
        return share;
    }

    static List<ConsumerRecord<String, String>> firstRecords(KafkaShareConsumer<String, String> share) throws Exception {
        List<ConsumerRecord<String, String>> records = new ArrayList<>();
        until(() -> {
            share.poll(Duration.ofMillis(50)).forEach(records::add);
            return !records.isEmpty();
        });
        return records;
    }

    static void writeTransactions() throws Exception {
        try (var ended = transaction("ended", "committed", "exactly-once", 10)) {
            ended.commitTransaction();
            begin(ended, "aborted", "exactly-once", 20);
            ended.abortTransaction();
        }
        transaction("abandoned", "abandoned", "abandoned", 30);
        open = transaction("open", "open", "open", 40);
    }

    static KafkaProducer<String, String> transaction(String id, String value, String group, long offset) {
        var producer = producer("transactional.id", id, "transaction.timeout.ms", "600000");
        producer.initTransactions();
        begin(producer, value, group, offset);
        return producer;
    }

    @SuppressWarnings("removal")
    static void begin(KafkaProducer<String, String> producer, String value, String group, long offset) {
        producer.beginTransaction();
        producer.send(new ProducerRecord<>("payments", value));
        producer.sendOffsetsToTransaction(Map.of(ORDERS, new OffsetAndMetadata(offset)),
            new ConsumerGroupMetadata(group));
        producer.flush();
    }

    /** Prints all that clients can see. */
    static void tell(String withScram) throws Exception {
        List<String> lines = new ArrayList<>(List.of("cluster " + admin.describeCluster().clusterId().get()));
        var names = admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
        List<ConfigResource> resources = new ArrayList<>(List.of(new ConfigResource(ConfigResource.Type.BROKER, ""),
            new ConfigResource(ConfigResource.Type.GROUP, "consumer")));
        for (TopicDescription topic : admin.describeTopics(names).allTopicNames().get().values()) {
            resources.add(new ConfigResource(ConfigResource.Type.TOPIC, topic.name()));
            for (var described : topic.partitions()) {
                var partition = new TopicPartition(topic.name(), described.partition());
                lines.add("partition " + partition + " " + topic.topicId() + " "
                    + described.replicas().stream().map(it -> it.id()).toList());
                if (!topic.name().startsWith("__"))
                    tellRecords(partition, lines);
            }
        }
        admin.describeConfigs(resources).all().get().forEach((resource, config) -> config.entries().stream()
            .filter(it -> it.source().name().matches("DYNAMIC_(TOPIC|GROUP).*") || resource.name().isEmpty())
            .forEach(it -> lines.add("config " + resource.name() + " " + it.name() + "=" + it.value())));
        admin.describeAcls(AclBindingFilter.ANY).values().get().forEach(it -> lines.add("acl " + it));
        lines.add("quotas " + admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get());
        for (String group : List.of("classic", "consumer", "exactly-once", "abandoned", "open"))
            lines.add("offsets " + group + " " + offsets(group));
        admin.describeConsumerGroups(List.of("classic", "consumer")).all().get().forEach((name, group) ->
            group.members().forEach(it -> lines.add("member " + name + " " + group.type() + " " + it.consumerId() + " "
                + it.assignment().topicPartitions().size())));
        admin.describeTransactions(List.of("ended", "abandoned", "open")).all().get().forEach((id, it) ->
            lines.add("transaction " + id + " " + it.state() + " " + it.producerId() + " " + it.producerEpoch()));
        try (Admin alice = Admin.create(with("bootstrap.servers", withScram, "security.protocol", "SASL_PLAINTEXT",
                "sasl.mechanism", "SCRAM-SHA-512", "sasl.jaas.config",
                "org.apache.kafka.common.security.scram.ScramLoginModule required username=alice password=her-password;"))) {
            lines.add("alice sees " + alice.listTopics().names().get());
        }
        lines.stream().sorted().forEach(System.out::println);
    }

    static void tellRecords(TopicPartition partition, List<String> lines) throws Exception {
        for (String isolation : List.of("read_committed", "read_uncommitted"))
            for (var record : read(partition, isolation))
                lines.add(String.format("%s %s %06d %s %d %s %s %s", isolation, partition, record.offset(),
                    record.timestampType(), record.timestamp(), record.key(), record.value(),
                    Arrays.toString(record.headers().toArray())));
        var byTime = OffsetSpec.forTimestamp(LONG_AGO + 600);
        for (OffsetSpec spec : List.of(OffsetSpec.earliest(), OffsetSpec.latest(), byTime))
            lines.add(spec.getClass().getSimpleName() + " " + partition + " "
                + admin.listOffsets(Map.of(partition, spec)).all().get().get(partition).offset());
    }

    /** One open transaction is committed by its producer, the other is aborted by a successor; the members go on. */
    static void goOn() throws Exception {
        open.send(new ProducerRecord<>("payments", "continued")).get();
        open.commitTransaction();
        try (var successor = transaction("abandoned", "successor", "successor", 50)) {
            successor.commitTransaction();
        }
        until(() -> read(PAYMENTS, "read_committed").size() >= 4);
        System.out.println(read(PAYMENTS, "read_committed").stream().map(ConsumerRecord::value).toList());
        for (var member : members)
            member.commitSync(Map.of(ORDERS, new OffsetAndMetadata(8)));
        until(() -> !offsets("open").isEmpty());
        for (String group : List.of("classic", "consumer", "abandoned", "open"))
            System.out.println(group + " " + offsets(group).values().stream().map(OffsetAndMetadata::offset).toList());
        try (var share = shareConsumer()) {
            // Before it closed, the first member may have fetched the released record once more.
            System.out.println("share " + firstRecords(share).stream()
                .map(it -> it.value() + (it.deliveryCount().get() > 1 ? " again" : " for the first time")).toList());
        }
    }

    static List<ConsumerRecord<String, String>> read(TopicPartition partition, String isolation) {
        List<ConsumerRecord<String, String>> records = new ArrayList<>();
        try (var consumer = consumer("isolation.level", isolation, "fetch.max.wait.ms", "10",
                "max.partition.fetch.bytes", "2000")) {
            consumer.assign(List.of(partition));
            long end = consumer.endOffsets(List.of(partition)).get(partition);
            while (consumer.position(partition) < end)
                consumer.poll(Duration.ofMillis(20)).forEach(records::add);
        }
        return records;
    }

    static Map<TopicPartition, OffsetAndMetadata> offsets(String group) throws Exception {
        return admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get();
    }

    static long end(TopicPartition partition) throws Exception {
        try {
            return admin.listOffsets(Map.of(partition, OffsetSpec.latest())).all().get().get(partition).offset();
        } catch (ExecutionException notYet) {
            return -1;
        }
    }

    static AccessControlEntry entry(String principal, AclPermissionType permission) {
        return new AccessControlEntry(principal, "*", AclOperation.READ, permission);
    }

    static void set(ConfigResource resource, String key, String value) throws Exception {
        var change = new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(resource, List.of(change))).all().get();
    }

    static void until(Callable<Boolean> holds) throws Exception {
        for (long deadline = System.nanoTime() + 60_000_000_000L; !holds.call(); Thread.sleep(50))
            if (System.nanoTime() > deadline)
                throw new IllegalStateException("not within a minute");
    }

    static KafkaProducer<String, String> producer(String... more) {
        return new KafkaProducer<>(with(more), new StringSerializer(), new StringSerializer());
    }

    static KafkaConsumer<String, String> consumer(String... more) {
        Map<String, Object> config = with(more);
        config.putAll(Map.of("enable.auto.commit", "false", "auto.offset.reset", "earliest"));
        return new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    }

    static Map<String, Object> with(String... more) {
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", bootstrap));
        for (int i = 0; i < more.length; i += 2)
            config.put(more[i], more[i + 1]);
        return config;
    }
}
