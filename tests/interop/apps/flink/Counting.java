import java.util.Map;

import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.source.util.ratelimit.RateLimiterStrategy;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.datagen.source.DataGeneratorSource;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** Writes the numbers below COUNT exactly once. Arguments: BOOTSTRAP TOPIC COUNT RATE CHECKPOINTS [CHECKPOINT-TO-RESTORE]. */
public class Counting {
    public static void main(String[] args) throws Exception {
        Configuration config = Configuration.fromMap(Map.of(
            "execution.checkpointing.interval", "1s",
            "execution.checkpointing.dir", "file://" + args[4],
            "execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION",
            "restart-strategy.type", "exponential-delay",
            "rest.bind-address", "127.0.0.1",
            "jobmanager.bind-host", "127.0.0.1",
            "taskmanager.bind-host", "127.0.0.1"));
        if (args.length > 5)
            config.setString("execution.state-recovery.path", "file://" + args[5]);
        var environment = StreamExecutionEnvironment.createLocalEnvironment(2, config);
        var numbers = new DataGeneratorSource<>(number -> Long.toString(number), Long.parseLong(args[2]),
            RateLimiterStrategy.perSecond(Long.parseLong(args[3])), Types.STRING);
        var records = KafkaRecordSerializationSchema.<String>builder().setTopic(args[1])
            .setKeySerializationSchema(new SimpleStringSchema()).setValueSerializationSchema(new SimpleStringSchema()).build();
        // The connector's own timeout, an hour, is above what brokers allow by default.
        var sink = KafkaSink.<String>builder().setBootstrapServers(args[0]).setRecordSerializer(records)
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).setTransactionalIdPrefix("counting")
            .setProperty("transaction.timeout.ms", "900000").build();
        environment.fromSource(numbers, WatermarkStrategy.noWatermarks(), "numbers").uid("numbers").sinkTo(sink).uid("sink");
        environment.execute();
    }
}
