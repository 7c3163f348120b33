import java.io.File;
import java.net.InetSocketAddress;
import org.apache.kafka.common.utils.Utils;
import org.apache.zookeeper.server.ServerCnxnFactory;
import org.apache.zookeeper.server.ZooKeeperServer;

/** Runs a broker, and the ZooKeeper server that its properties file names, in one JVM. */
public class KafkaWithZooKeeper {
    public static void main(String[] arguments) throws Exception {
        String address = Utils.loadProps(arguments[0]).getProperty("zookeeper.connect");
        File data = new File("zookeeper");
        ServerCnxnFactory.createFactory(new InetSocketAddress(Utils.getHost(address), Utils.getPort(address)), 0)
            .startup(new ZooKeeperServer(data, data, ZooKeeperServer.DEFAULT_TICK_TIME));
        kafka.Kafka.main(arguments);
    }
}
