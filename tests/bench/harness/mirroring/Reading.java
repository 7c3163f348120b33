import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.source.reader.SourceReaderBase;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.kafka.clients.consumer.OffsetResetStrategy;
import org.apache.log4j.Level;
import org.apache.log4j.Logger;

/**
 * A Flink job that prints the committed records of a topic. It has no group, so its offsets are only in its state.
 * It stops with a savepoint in DIRECTORY as soon as that exists. Arguments: BOOTSTRAP TOPIC DIRECTORY [SAVEPOINT].
 */
public class Reading {
    public static void main(String[] args) throws Exception {
        // It logs the offsets of the restored splits.
        Logger.getLogger(SourceReaderBase.class).setLevel(Level.INFO);
        Configuration config = Configuration.fromMap(Map.of(
            "restart-strategy.type", "none",
            "pekko.ask.timeout", "2min",
            "rest.bind-address", "127.0.0.1",
            "jobmanager.bind-host", "127.0.0.1",
            "taskmanager.bind-host", "127.0.0.1"));
        var start = OffsetsInitializer.earliest();
        if (args.length > 3) {
            config.setString("execution.state-recovery.path", "file://" + args[3]);
            // The job fails if an offset is not in the savepoint, or is out of range.
            start = OffsetsInitializer.offsets(Map.of(), OffsetResetStrategy.NONE);
        }
        var source = KafkaSource.<String>builder().setBootstrapServers(args[0]).setTopics(args[1])
            .setStartingOffsets(start).setProperty("isolation.level", "read_committed")
            .setValueOnlyDeserializer(new SimpleStringSchema()).build();
        var environment = StreamExecutionEnvironment.createLocalEnvironment(1, config);
        environment.fromSource(source, WatermarkStrategy.noWatermarks(), "source").uid("source").print();
        var job = environment.executeAsync();
        var result = job.getJobExecutionResult();
        while (!result.isDone() && !Files.exists(Path.of(args[2])))
            Thread.sleep(100);
        // No record follows this savepoint, so the output needs no transactional sink.
        if (!result.isDone())
            job.stopWithSavepoint(false, "file://" + args[2], SavepointFormatType.CANONICAL).get();
        result.get();
    }
}
