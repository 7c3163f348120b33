import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

import org.apache.kafka.common.message.*;
import org.apache.kafka.common.message.AddPartitionsToTxnRequestData.*;
import org.apache.kafka.common.message.AddPartitionsToTxnResponseData.*;

/** Requests to the transaction coordinator. */
final class CoordinatorSteps {
    /** Longer than any run, so that only scenes that name a timeout meet one. */
    static final int TIMEOUT_MS = 600_000;

    private CoordinatorSteps() {
    }

    static String find(Scene scene, Step step) throws IOException {
        var request = new FindCoordinatorRequestData().setKeyType((byte) step.number("type", 1));
        String key = scene.transactionalId(step);
        FindCoordinatorResponseData response = scene.wire.call(
            step.version < 4 ? request.setKey(key) : request.setCoordinatorKeys(List.of(key, key + "2")), step.version);
        if (step.version < 4)
            return Wire.error(response.errorCode()) + " node " + response.nodeId();
        return Scene.sorted(response.coordinators(), one -> Wire.error(one.errorCode()) + " node " + one.nodeId());
    }

    static String init(Scene scene, Step step) throws IOException {
        var request = new InitProducerIdRequestData().setTransactionalId(scene.transactionalId(step))
            .setTransactionTimeoutMs(step.number("timeout", TIMEOUT_MS));
        if (step.has("expect"))
            request.setProducerId(step.has("no-id") ? -1 : scene.identity(step).id())
                .setProducerEpoch(step.has("no-epoch") ? -1 : scene.identity(step).epoch());
        InitProducerIdResponseData response = scene.wire.call(request, step.version);
        return given(scene, step, response.errorCode(), response.producerId(), response.producerEpoch());
    }

    /** InitProducerId until the epoch is `to`. */
    static String bump(Scene scene, Step step) throws IOException {
        String answer;
        do
            answer = init(scene, step);
        while (answer.startsWith("ok") && scene.identity(step).epoch() < step.number("to", 0));
        return answer;
    }

    static String end(Scene scene, Step step) throws IOException {
        var who = scene.identity(step);
        EndTxnResponseData response = scene.wire.call(new EndTxnRequestData().setTransactionalId(scene.transactionalId(step))
            .setProducerId(who.id()).setProducerEpoch(who.epoch()).setCommitted(step.verb.equals("commit")), step.version);
        if (step.version < 5)
            return Wire.error(response.errorCode());
        return given(scene, step, response.errorCode(), response.producerId(), response.producerEpoch());
    }

    private static String given(Scene scene, Step step, short error, long id, short epoch) {
        if (error == 0)
            scene.adopt(step, id, epoch);
        return Wire.error(error) + (error != 0 && id == -1 && epoch == -1 ? "" : " " + scene.show(id, epoch));
    }

    static String add(Scene scene, Step step) throws IOException {
        var request = new AddPartitionsToTxnRequestData();
        if (step.version < 4) {
            var who = scene.identity(step);
            AddPartitionsToTxnResponseData response = scene.wire.call(request.setV3AndBelowTransactionalId(scene.transactionalId(step))
                .setV3AndBelowProducerId(who.id()).setV3AndBelowProducerEpoch(who.epoch())
                .setV3AndBelowTopics(topics(scene, step)), step.version);
            return results(response.resultsByTopicV3AndBelow());
        }
        List<Step> batch = new ArrayList<>(List.of(step));
        step.list("with").forEach(as -> batch.add(new Step("add as=" + as)));
        for (Step one : batch)
            request.transactions().add(new AddPartitionsToTxnTransaction().setTransactionalId(scene.transactionalId(one))
                .setProducerId(scene.identity(one).id()).setProducerEpoch(scene.identity(one).epoch())
                .setVerifyOnly(one.verb.equals("verify")).setTopics(topics(scene, one)));
        AddPartitionsToTxnResponseData response = scene.wire.call(request, step.version);
        if (response.errorCode() != 0)
            return "all " + Wire.error(response.errorCode());
        return Scene.sorted(response.resultsByTransaction(),
            one -> (batch.size() > 1 ? one.transactionalId() + " " : "") + results(one.topicResults()));
    }

    private static AddPartitionsToTxnTopicCollection topics(Scene scene, Step step) {
        var topics = new AddPartitionsToTxnTopicCollection();
        topics.add(new AddPartitionsToTxnTopic().setName(scene.topic(step)).setPartitions(step.partitions()));
        return topics;
    }

    private static String results(AddPartitionsToTxnTopicResultCollection topics) {
        return Scene.sorted(topics, topic -> Scene.sorted(topic.resultsByPartition(),
            one -> (topic.resultsByPartition().size() > 1 ? one.partitionIndex() + " " : "") + Wire.error(one.partitionErrorCode())));
    }

    static String addGroup(Scene scene, Step step) throws IOException {
        var who = scene.identity(step);
        AddOffsetsToTxnResponseData response = scene.wire.call(new AddOffsetsToTxnRequestData().setGroupId(scene.group(step))
            .setTransactionalId(scene.transactionalId(step)).setProducerId(who.id()).setProducerEpoch(who.epoch()), step.version);
        return Wire.error(response.errorCode());
    }

    static DescribeTransactionsResponseData.TransactionState state(Scene scene, String id) throws IOException {
        DescribeTransactionsResponseData response = scene.wire.call(new DescribeTransactionsRequestData().setTransactionalIds(List.of(id)), 0);
        return response.transactionStates().get(0);
    }

    static String describe(Scene scene, Step step) throws IOException {
        var state = state(scene, scene.transactionalId(step));
        if (state.errorCode() != 0)
            return Wire.error(state.errorCode());
        if (step.has("adopt"))
            scene.adopt(step, state.producerId(), state.producerEpoch());
        String brief = state.transactionState() + " " + scene.show(state.producerId(), state.producerEpoch());
        if (step.has("briefly"))
            return brief;
        // Which partition of the offsets has the group depends on the group's name.
        String topics = Scene.sorted(state.topics(), topic -> topic.topic().startsWith("__")
            ? topic.topic() : topic.topic() + " " + Scene.sorted(topic.partitions(), Object::toString));
        String start = state.transactionStartTimeMs() > 0 ? "set" : Long.toString(state.transactionStartTimeMs());
        return brief + " timeout " + state.transactionTimeoutMs() + " start " + start + " [" + topics + "]";
    }

    /** Other scenes run at the same time: only this one's ids are shown. */
    static String list(Scene scene, Step step) throws IOException {
        var request = new ListTransactionsRequestData().setStateFilters(step.list("states")).setDurationFilter(step.number("longer", -1));
        step.list("producers").forEach(as -> request.producerIdFilters().add(scene.identity(new Step("list as=" + as)).id()));
        if (step.has("pattern"))
            request.setTransactionalIdPattern(step.text("pattern", null));
        ListTransactionsResponseData response = scene.wire.call(request, step.version);
        var own = response.transactionStates().stream().filter(one -> one.transactionalId().startsWith(scene.name + ".")).toList();
        String listed = Scene.sorted(own, one -> one.transactionalId() + " " + scene.show(one.producerId()) + " " + one.transactionState());
        String unknown = Scene.sorted(response.unknownStateFilters(), state -> state);
        return Wire.error(response.errorCode()) + " [" + listed + "]" + (unknown.isEmpty() ? "" : " unknown " + unknown);
    }
}
