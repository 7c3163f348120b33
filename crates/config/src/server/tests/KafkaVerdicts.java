import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.util.Properties;
import kafka.server.KafkaConfig;

/** Reads properties files from standard input, separated by NUL, and prints one line for each: "accepted", or Kafka's error. */
public class KafkaVerdicts {
    public static void main(String[] args) throws Exception {
        for (String file : new String(System.in.readAllBytes(), StandardCharsets.UTF_8).split("\0")) {
            Properties properties = new Properties();
            properties.load(new StringReader(file));
            try {
                KafkaConfig.fromProps(properties, false);
                System.out.println("accepted");
            } catch (RuntimeException error) {
                System.out.println(error.toString().replace('\n', ' '));
            }
        }
    }
}
