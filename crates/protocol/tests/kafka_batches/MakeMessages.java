import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;

import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.CompressionType;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.MemoryRecordsBuilder;
import org.apache.kafka.common.record.internal.Record;

/**
 * Prints message sets in the formats v0 and v1 as Kafka writes them, and the records as Kafka reads them back:
 *
 *   java -cp "LIBS/*" MakeMessages.java > messages.txt
 *
 * One line "set NAME HEX", then per record "record OFFSET TIMESTAMP KEY VALUE" with fields in hex and "-" for null.
 */
public class MakeMessages {
    static final HexFormat HEX = HexFormat.of();

    public static void main(String[] args) {
        for (byte magic = 0; magic <= 1; magic++)
            for (String codec : new String[] {"none", "gzip", "snappy", "lz4"}) {
                print(magic, codec, "first", TimestampType.CREATE_TIME, 0, 1, 2, 3);
                print(magic, codec, "compacted", TimestampType.CREATE_TIME, 5_000_000_100L, 5_000_000_103L,
                    5_000_000_104L, 5_000_000_190L);
                if (magic == 1)
                    print(magic, codec, "append-time", TimestampType.LOG_APPEND_TIME, 7, 8, 9, 10);
            }
    }

    static void print(byte magic, String codec, String name, TimestampType clock, long... offsets) {
        MemoryRecordsBuilder builder = MemoryRecords.builder(ByteBuffer.allocate(1024), magic,
            Compression.of(CompressionType.forName(codec)).build(), clock, offsets[0], 1_400_000_009_999L);
        builder.appendWithOffset(offsets[0], 1_400_000_000_500L, bytes("clave-ñ"), bytes("valor"));
        builder.appendWithOffset(offsets[1], 1_400_000_000_100L, null, bytes("no key"));
        builder.appendWithOffset(offsets[2], 1_400_000_000_900L, bytes("tombstone"), null);
        builder.appendWithOffset(offsets[3], 1_400_000_000_700L, new byte[0], new byte[0]);
        MemoryRecords records = builder.build();
        System.out.println("set v" + magic + "-" + codec + "-" + name + " " + field(records.buffer()));
        for (Record record : records.records())
            System.out.println("record " + record.offset() + " " + record.timestamp() + " " + field(record.key()) + " "
                + field(record.value()));
    }

    static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    static String field(ByteBuffer buffer) {
        if (buffer == null)
            return "-";
        byte[] raw = new byte[buffer.remaining()];
        buffer.duplicate().get(raw);
        return "x" + HEX.formatHex(raw);
    }
}
