import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.record.internal.EndTransactionMarker;
import org.apache.kafka.common.record.internal.ControlRecordType;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.record.internal.SimpleRecord;

/** Requests to the leader of a partition. */
final class PartitionSteps {
    private static final long NOW_MS = System.currentTimeMillis();

    private PartitionSteps() {
    }

    static String produce(Scene scene, Step step) throws IOException {
        var who = scene.identity(step);
        var topic = new ProduceRequestData.TopicProduceData();
        if (step.version < 13)
            topic.setName(scene.topic(step));
        else
            topic.setTopicId(scene.topicId(step));
        for (int partition : step.partitions()) {
            int sequence = step.number("sequence", scene.sequences.getOrDefault(who + "" + partition, 0));
            topic.partitionData().add(new ProduceRequestData.PartitionProduceData().setIndex(partition).setRecords(batch(step, who, sequence)));
        }
        var request = new ProduceRequestData().setAcks((short) step.number("acks", -1)).setTimeoutMs(30_000)
            .setTransactionalId(scene.transactionalId(step));
        request.topicData().add(topic);
        ProduceResponseData response = scene.wire.call(request, step.version);
        var partitions = response.responses().iterator().next().partitionResponses();
        for (var one : partitions)
            if (one.errorCode() == 0 && !step.has("sequence") && !step.has("plain"))
                scene.sequences.merge(who + "" + one.index(), 1, Integer::sum);
        return Scene.sorted(partitions, one -> (partitions.size() > 1 ? one.index() + " " : "") + Wire.error(one.errorCode())
            + (one.errorCode() != 0 || step.has("briefly") ? "" : " at " + one.baseOffset()));
    }

    private static MemoryRecords batch(Step step, Scene.Identity who, int sequence) {
        var record = new SimpleRecord(NOW_MS + step.number("time", 0), new byte[] {'k'}, new byte[] {'v'});
        if (step.has("plain"))
            return MemoryRecords.withRecords(Compression.NONE, record);
        if (step.has("idempotent"))
            return MemoryRecords.withIdempotentRecords(Compression.NONE, who.id(), who.epoch(), sequence, record);
        if (step.has("marker"))
            return MemoryRecords.withEndTransactionMarker(who.id(), who.epoch(), new EndTransactionMarker(ControlRecordType.COMMIT, 0));
        return MemoryRecords.withTransactionalRecords(Compression.NONE, who.id(), who.epoch(), sequence, record);
    }

    static String marker(Scene scene, Step step) throws IOException {
        var who = scene.identity(step);
        var topic = new WriteTxnMarkersRequestData.WritableTxnMarkerTopic().setName(scene.topic(step)).setPartitionIndexes(step.partitions());
        var marker = new WriteTxnMarkersRequestData.WritableTxnMarker().setProducerId(who.id()).setProducerEpoch(who.epoch())
            .setTransactionResult(step.has("commit")).setCoordinatorEpoch(step.number("coordinator", 0))
            .setTransactionVersion((byte) step.number("level", 0)).setTopics(List.of(topic));
        WriteTxnMarkersResponseData response = scene.wire.call(new WriteTxnMarkersRequestData().setMarkers(List.of(marker)), step.version);
        return Scene.sorted(response.markers(), result -> scene.show(result.producerId()) + " " + Scene.sorted(result.topics(),
            each -> Scene.sorted(each.partitions(), one -> one.partitionIndex() + " " + Wire.error(one.errorCode()))));
    }

    static String fetch(Scene scene, Step step) throws IOException {
        var topic = new FetchRequestData.FetchTopic().setTopic(scene.topic(step)).setTopicId(scene.topicId(step));
        topic.partitions().add(new FetchRequestData.FetchPartition().setPartition(step.partitions().get(0))
            .setFetchOffset(step.number("from", 0)).setPartitionMaxBytes(step.number("bytes", 1 << 20)));
        FetchResponseData response = scene.wire.call(new FetchRequestData().setIsolationLevel(isolation(step)).setTopics(List.of(topic)), step.version);
        var read = response.responses().get(0).partitions().get(0);
        List<String> batches = new ArrayList<>();
        if (read.records() != null)
            ((MemoryRecords) read.records()).batches().forEach(batch -> batches.add(show(scene, batch)));
        String aborted = read.abortedTransactions() == null ? "null"
            : "[" + Scene.sorted(read.abortedTransactions(), one -> scene.show(one.producerId()) + " from " + one.firstOffset()) + "]";
        return "%s high %d stable %d aborted %s %s".formatted(Wire.error(read.errorCode()), read.highWatermark(), read.lastStableOffset(), aborted, batches);
    }

    private static String show(Scene scene, RecordBatch batch) {
        batch.ensureValid();
        String shown = batch.baseOffset() + " " + (batch.hasProducerId() ? scene.show(batch.producerId(), batch.producerEpoch()) : "plain");
        if (!batch.isControlBatch())
            return shown + (batch.hasProducerId() && !batch.isTransactional() ? " idempotent" : "");
        return shown + " " + EndTransactionMarker.deserialize(batch.iterator().next()).controlType();
    }

    static String offset(Scene scene, Step step) throws IOException {
        long timestamp = step.has("time") ? NOW_MS + step.number("time", 0) : step.number("special", -1);
        var topic = new ListOffsetsRequestData.ListOffsetsTopic().setName(scene.topic(step));
        topic.partitions().add(new ListOffsetsRequestData.ListOffsetsPartition().setPartitionIndex(step.partitions().get(0)).setTimestamp(timestamp));
        ListOffsetsResponseData response = scene.wire.call(new ListOffsetsRequestData().setReplicaId(-1).setTimeoutMs(30_000)
            .setIsolationLevel(isolation(step)).setTopics(List.of(topic)), step.version);
        var found = response.topics().get(0).partitions().get(0);
        return Wire.error(found.errorCode()) + " " + found.offset();
    }

    private static byte isolation(Step step) {
        return (byte) (step.has("committed") ? 1 : 0);
    }

    static String producers(Scene scene, Step step) throws IOException {
        var request = new DescribeProducersRequestData();
        request.topics().add(new DescribeProducersRequestData.TopicRequest().setName(scene.topic(step)).setPartitionIndexes(step.partitions()));
        DescribeProducersResponseData response = scene.wire.call(request, 0);
        return Scene.sorted(response.topics().iterator().next().partitions(), partition -> Wire.error(partition.errorCode()) + " ["
            + Scene.sorted(partition.activeProducers(), one -> "%s sequence %d coordinator %d open %d".formatted(
                scene.show(one.producerId(), one.producerEpoch()), one.lastSequence(), one.coordinatorEpoch(), one.currentTxnStartOffset()))
            + "]");
    }
}
