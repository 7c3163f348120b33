import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.source.ExactlyOnceSupport;
import org.apache.kafka.connect.source.SourceConnector;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.source.SourceTask;

/** A source of the numbers below `count`, shared among its tasks. A task goes on from the offset that Connect gives it. */
public class Counting extends SourceConnector {
    private Map<String, String> config;

    @Override
    public void start(Map<String, String> config) {
        this.config = config;
    }

    @Override
    public List<Map<String, String>> taskConfigs(int tasks) {
        List<Map<String, String>> configs = new ArrayList<>();
        for (int first = 0; first < tasks; first++) {
            configs.add(new HashMap<>(config));
            configs.get(first).put("first", Integer.toString(first));
        }
        return configs;
    }

    @Override
    public ExactlyOnceSupport exactlyOnceSupport(Map<String, String> config) {
        return ExactlyOnceSupport.SUPPORTED;
    }

    @Override
    public Class<? extends Task> taskClass() {
        return Counter.class;
    }

    @Override
    public ConfigDef config() {
        return new ConfigDef();
    }

    @Override
    public String version() {
        return "1";
    }

    @Override
    public void stop() {
    }

    public static class Counter extends SourceTask {
        private static final int POLLS_PER_SECOND = 10;

        private Map<String, String> config;
        private Map<String, String> source;
        private long next;

        @Override
        public void start(Map<String, String> config) {
            this.config = config;
            source = Map.of("first", config.get("first"));
            Map<String, Object> offset = context.offsetStorageReader().offset(source);
            next = offset == null ? number("first") : (Long) offset.get("next");
        }

        @Override
        public List<SourceRecord> poll() throws InterruptedException {
            Thread.sleep(1000 / POLLS_PER_SECOND);
            List<SourceRecord> records = new ArrayList<>();
            while (next < number("count") && records.size() < number("rate") / number("tasks.max") / POLLS_PER_SECOND) {
                String value = Long.toString(next);
                next += number("tasks.max");
                records.add(new SourceRecord(source, Map.of("next", next), config.get("topic"), Schema.STRING_SCHEMA, value, Schema.STRING_SCHEMA, value));
            }
            return records;
        }

        private long number(String key) {
            return Long.parseLong(config.get(key));
        }

        @Override
        public String version() {
            return "1";
        }

        @Override
        public void stop() {
        }
    }
}
