import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import kafka.tools.StorageTool;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.tools.ProducerPerformance;
import org.apache.kafka.tools.VerifiableConsumer;
import org.apache.kafka.tools.consumer.group.ConsumerGroupCommand;

/**
 * Loads the classes that Kafka's broker, clients and tools usually need, so that the JVM can archive them at its exit.
 * `tests/tools java` runs it in an empty directory.
 */
public class ClassArchiveTraining {
    public static void main(String[] arguments) throws Exception {
        String broker, controller;
        InetAddress loopback = InetAddress.getByName("127.0.0.1");
        try (var first = new ServerSocket(0, 1, loopback); var second = new ServerSocket(0, 1, loopback)) {
            broker = "127.0.0.1:" + first.getLocalPort();
            controller = "127.0.0.1:" + second.getLocalPort();
        }
        Files.writeString(Path.of("server.properties"), """
            process.roles=broker,controller
            node.id=1
            listeners=PLAINTEXT://%1$s,CONTROLLER://%2$s
            controller.listener.names=CONTROLLER
            controller.quorum.voters=1@%2$s
            log.dirs=logs
            offsets.topic.num.partitions=1
            offsets.topic.replication.factor=1
            group.initial.rebalance.delay.ms=0
            """.formatted(broker, controller));
        StorageTool.execute(("format -c server.properties -t " + Uuid.randomUuid()).split(" "), System.out);
        new KafkaRaftServer(KafkaConfig.fromProps(Utils.loadProps("server.properties")), Time.SYSTEM).startup();

        String server = "--bootstrap-server " + broker;
        ProducerPerformance.main((server + " --topic t --num-records 1 --record-size 1 --throughput -1").split(" "));
        for (String protocol : new String[] {"classic", "consumer"}) {
            String options = " --topic t --max-messages 1 --group-id %1$s --group-protocol %1$s".formatted(protocol);
            VerifiableConsumer.main((server + options).split(" "));
        }
        ConsumerGroupCommand.main((server + " --describe --all-groups").split(" "));
        System.exit(0);
    }
}
