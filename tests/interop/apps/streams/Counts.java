import java.io.FileReader;
import java.util.Properties;

import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;

/**
 * Counts the numbers of the topic `in` by their last digit, through a repartition topic and a store with a changelog.
 * For each input, `out` gets "NUMBER COUNT". The only argument is a properties file.
 */
public class Counts {
    public static void main(String[] args) throws Exception {
        var config = new Properties();
        try (var file = new FileReader(args[0])) {
            config.load(file);
        }
        var text = Serdes.String();
        var builder = new StreamsBuilder();
        builder.stream("in", Consumed.with(text, text))
            .groupBy((key, number) -> number.substring(number.length() - 1), Grouped.with("digits", text, text))
            .aggregate(() -> "none 0", Counts::next, Materialized.with(text, text))
            .toStream()
            .to("out");
        var streams = new KafkaStreams(builder.build(), config);
        streams.setStateListener((state, former) -> {
            if (state == KafkaStreams.State.ERROR)
                Runtime.getRuntime().halt(1);
        });
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }

    static String next(String digit, String number, String previous) {
        return number + " " + (Long.parseLong(previous.split(" ")[1]) + 1);
    }
}
