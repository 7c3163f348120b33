import java.io.IOException;
import java.util.List;

import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Subscription;
import org.apache.kafka.clients.consumer.internals.ConsumerProtocol;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.utils.Utils;

/** Requests to the group coordinator. */
final class GroupSteps {
    private static final int SESSION_MS = 300_000;

    private GroupSteps() {
    }

    /** TxnOffsetCommit. */
    static String stage(Scene scene, Step step) throws IOException {
        var who = scene.identity(step);
        var topic = new TxnOffsetCommitRequestData.TxnOffsetCommitRequestTopic();
        if (step.version < 6)
            topic.setName(scene.topic(step));
        else
            topic.setTopicId(scene.topicId(step));
        for (int partition : step.partitions())
            topic.partitions().add(new TxnOffsetCommitRequestData.TxnOffsetCommitRequestPartition().setPartitionIndex(partition)
                .setCommittedOffset(step.number("offset", 1)).setCommittedLeaderEpoch(step.version < 2 ? -1 : 0)
                .setCommittedMetadata(step.has("no-metadata") ? null : "m".repeat(step.number("metadata", 1))));
        var request = new TxnOffsetCommitRequestData().setTransactionalId(scene.transactionalId(step)).setGroupId(scene.group(step))
            .setProducerId(who.id()).setProducerEpoch(who.epoch()).setTopics(List.of(topic)).setGroupInstanceId(step.text("instance", null));
        if (step.has("member"))
            request.setMemberId(step.text("member", "").isEmpty() ? scene.memberId : step.text("member", null));
        if (step.has("generation"))
            request.setGenerationIdOrMemberEpoch(scene.generation + step.number("generation", 0));
        TxnOffsetCommitResponseData response = scene.wire.call(request, step.version);
        return Scene.sorted(response.topics(), each -> (each.name().equals(topic.name()) && each.topicId().equals(topic.topicId()) ? "" : "another topic ")
            + Scene.sorted(each.partitions(), one -> (each.partitions().size() > 1 ? one.partitionIndex() + " " : "") + Wire.error(one.errorCode())));
    }

    /** OffsetCommit, outside of any transaction. */
    static String store(Scene scene, Step step) throws IOException {
        var topic = new OffsetCommitRequestData.OffsetCommitRequestTopic().setName(scene.topic(step));
        for (int partition : step.partitions())
            topic.partitions().add(new OffsetCommitRequestData.OffsetCommitRequestPartition().setPartitionIndex(partition)
                .setCommittedOffset(step.number("offset", 1)));
        OffsetCommitResponseData response = scene.wire.call(new OffsetCommitRequestData().setGroupId(scene.group(step)).setTopics(List.of(topic)), 9);
        return Scene.sorted(response.topics().get(0).partitions(), one -> Wire.error(one.errorCode()));
    }

    /** OffsetFetch. */
    static String stored(Scene scene, Step step) throws IOException {
        var request = new OffsetFetchRequestData().setRequireStable(step.has("stable"));
        if (step.version < 8) {
            var topic = new OffsetFetchRequestData.OffsetFetchRequestTopic().setName(scene.topic(step)).setPartitionIndexes(step.partitions());
            OffsetFetchResponseData response = scene.wire.call(request.setGroupId(scene.group(step)).setTopics(step.has("all") ? null : List.of(topic)), step.version);
            return Wire.error(response.errorCode()) + " [" + Scene.sorted(response.topics(), each -> Scene.sorted(each.partitions(),
                one -> show(one.partitionIndex(), one.errorCode(), one.committedOffset(), one.committedLeaderEpoch(), one.metadata()))) + "]";
        }
        var topic = new OffsetFetchRequestData.OffsetFetchRequestTopics().setName(scene.topic(step)).setTopicId(scene.topicId(step))
            .setPartitionIndexes(step.partitions());
        request.groups().add(new OffsetFetchRequestData.OffsetFetchRequestGroup().setGroupId(scene.group(step)).setTopics(step.has("all") ? null : List.of(topic)));
        OffsetFetchResponseData response = scene.wire.call(request, step.version);
        var group = response.groups().get(0);
        return Wire.error(group.errorCode()) + " [" + Scene.sorted(group.topics(), each -> Scene.sorted(each.partitions(),
            one -> show(one.partitionIndex(), one.errorCode(), one.committedOffset(), one.committedLeaderEpoch(), one.metadata()))) + "]";
    }

    private static String show(int partition, short error, long offset, int leaderEpoch, String metadata) {
        return "%d %s %d/%d/%s".formatted(partition, Wire.error(error), offset, leaderEpoch, metadata);
    }

    /** JoinGroup as the only member. */
    static String join(Scene scene, Step step) throws IOException {
        var request = new JoinGroupRequestData().setGroupId(scene.group(step)).setProtocolType("consumer").setMemberId(scene.memberId)
            .setGroupInstanceId(step.text("instance", null)).setSessionTimeoutMs(SESSION_MS).setRebalanceTimeoutMs(SESSION_MS);
        byte[] subscription = Utils.toArray(ConsumerProtocol.serializeSubscription(new Subscription(List.of(scene.topic(step)))));
        request.protocols().add(new JoinGroupRequestData.JoinGroupRequestProtocol().setName("range").setMetadata(subscription));
        JoinGroupResponseData response = scene.wire.call(request, 9);
        scene.memberId = response.memberId();
        scene.generation = response.generationId();
        String error = Wire.error(response.errorCode());
        return error.equals("MEMBER_ID_REQUIRED") ? join(scene, step) : error;
    }

    static String sync(Scene scene, Step step) throws IOException {
        SyncGroupResponseData response = scene.wire.call(new SyncGroupRequestData().setGroupId(scene.group(step)).setMemberId(scene.memberId)
            .setGenerationId(scene.generation).setGroupInstanceId(step.text("instance", null)), 3);
        return Wire.error(response.errorCode());
    }

    /** ConsumerGroupHeartbeat as the only member, until it has its partitions. */
    static String heartbeat(Scene scene, Step step) throws IOException, InterruptedException {
        scene.memberId = "member";
        scene.generation = 0;
        long deadline = System.currentTimeMillis() + Answers.SETTLE_MS;
        while (System.currentTimeMillis() < deadline) {
            ConsumerGroupHeartbeatResponseData response = scene.wire.call(new ConsumerGroupHeartbeatRequestData().setGroupId(scene.group(step))
                .setMemberId(scene.memberId).setMemberEpoch(scene.generation).setInstanceId(step.text("instance", null))
                .setRebalanceTimeoutMs(SESSION_MS).setSubscribedTopicNames(List.of(scene.topic(step))).setTopicPartitions(List.of()), 1);
            scene.generation = response.memberEpoch();
            if (response.errorCode() != 0 || response.assignment() != null && !response.assignment().topicPartitions().isEmpty())
                return Wire.error(response.errorCode());
            Thread.sleep(Answers.PAUSE_MS);
        }
        return "no assignment";
    }

    static String deleteGroup(Scene scene, Step step) throws IOException {
        DeleteGroupsResponseData response = scene.wire.call(new DeleteGroupsRequestData().setGroupsNames(List.of(scene.group(step))), 2);
        return Scene.sorted(response.results(), one -> Wire.error(one.errorCode()));
    }

    static String deleteOffsets(Scene scene, Step step) throws IOException {
        var topic = new OffsetDeleteRequestData.OffsetDeleteRequestTopic().setName(scene.topic(step));
        step.partitions().forEach(one -> topic.partitions().add(new OffsetDeleteRequestData.OffsetDeleteRequestPartition().setPartitionIndex(one)));
        var request = new OffsetDeleteRequestData().setGroupId(scene.group(step));
        request.topics().add(topic);
        OffsetDeleteResponseData response = scene.wire.call(request, 0);
        return Wire.error(response.errorCode()) + " ["
            + Scene.sorted(response.topics(), each -> Scene.sorted(each.partitions(), one -> Wire.error(one.errorCode()))) + "]";
    }

    static String describeGroup(Scene scene, Step step) throws IOException {
        DescribeGroupsResponseData response = scene.wire.call(new DescribeGroupsRequestData().setGroups(List.of(scene.group(step))), 6);
        return Scene.sorted(response.groups(), one -> Wire.error(one.errorCode()) + " " + one.groupState());
    }
}
