import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.streaming.Trigger;

/** Copies what is committed in one topic to another. Arguments: BOOTSTRAP FROM TO RATE CHECKPOINTS. */
public class Copying {
    public static void main(String[] args) throws Exception {
        SparkSession spark = SparkSession.builder().master("local[2]").config("spark.ui.enabled", false)
            .config("spark.driver.host", "127.0.0.1").config("spark.driver.bindAddress", "127.0.0.1").getOrCreate();
        spark.sparkContext().setLogLevel("WARN");
        spark.readStream().format("kafka").option("kafka.bootstrap.servers", args[0]).option("subscribe", args[1])
            .option("kafka.isolation.level", "read_committed").option("startingOffsets", "earliest")
            .option("maxOffsetsPerTrigger", 4 * Long.parseLong(args[3])).load().select("key", "value")
            .writeStream().format("kafka").option("kafka.bootstrap.servers", args[0]).option("topic", args[2])
            .option("checkpointLocation", args[4]).trigger(Trigger.ProcessingTime("2 seconds")).start().awaitTermination();
    }
}
