import java.time.Duration;
import java.util.Map;
import org.apache.kafka.connect.mirror.RemoteClusterUtils;

/** Prints what MirrorMaker's client library finds in a target cluster. Arguments: bootstrap, source alias, group. */
public class Translate {
    public static void main(String[] arguments) throws Exception {
        Map<String, Object> target = Map.of("bootstrap.servers", arguments[0]);
        System.out.println("hops " + RemoteClusterUtils.replicationHops(target, arguments[1]));
        RemoteClusterUtils.translateOffsets(target, arguments[1], arguments[2], Duration.ofSeconds(20))
                .entrySet().stream()
                .map(entry -> entry.getKey() + " " + entry.getValue().offset())
                .sorted()
                .forEach(System.out::println);
    }
}
