import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Predicate;
import java.util.regex.Pattern;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;

import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.message.*;

/**
 * Plays scenes of raw requests on a server of one node, and prints its answers without ids and times.
 * Reads `{"level": transaction.version, "scenes": [{"steps": [...], "own_topic": bool, "alone": bool, "name": if it matters}]}`;
 * prints a list of answers for each scene.
 */
public class Answers {
    static final int SCENES_AT_ONCE = 48;
    static final int SETTLE_MS = 30_000;
    static final int PAUSE_MS = 40;
    /** Answers after which every client asks again. */
    static final Pattern PASSING = Pattern.compile(
        "CONCURRENT_TRANSACTIONS|COORDINATOR_LOAD_IN_PROGRESS|COORDINATOR_NOT_AVAILABLE|NOT_COORDINATOR|NOT_ENOUGH_REPLICAS|NOT_LEADER");

    public static void main(String[] args) throws Exception {
        ObjectMapper json = new ObjectMapper();
        JsonNode request = json.readTree(System.in);
        String bootstrap = args[0];
        String run = "answers-" + Long.toString(System.currentTimeMillis(), 36) + "-";
        Scene first = new Scene(run + "first", bootstrap, run + "shared", Uuid.ZERO_UUID);
        setLevel(first, request.get("level").shortValue());
        for (String step : List.of("find v3 type=0", "find v3"))
            play(first, new Step(step));
        Uuid shared = create(bootstrap, run + "shared");

        ExecutorService threads = Executors.newFixedThreadPool(SCENES_AT_ONCE);
        List<Future<List<String>>> played = new ArrayList<>();
        for (JsonNode one : request.get("scenes")) {
            String name = one.path("name").asText(run + played.size());
            played.add(threads.submit(() -> play(one.get("own_topic").booleanValue()
                ? new Scene(name, bootstrap, name + "-topic", create(bootstrap, name + "-topic"))
                : new Scene(name, bootstrap, run + "shared", shared), one.get("steps"))));
            if (one.get("alone").booleanValue())
                played.get(played.size() - 1).get();
        }
        threads.shutdown();
        List<List<String>> answers = new ArrayList<>();
        for (var one : played)
            answers.add(one.get());
        System.out.println(json.writeValueAsString(answers));
    }

    static List<String> play(Scene scene, JsonNode steps) throws Exception {
        List<String> answers = new ArrayList<>();
        try (Wire wire = scene.wire) {
            for (JsonNode line : steps)
                answers.add(scene.shorten(play(scene, new Step(line.textValue()))));
        } catch (IOException error) {
            while (answers.size() < steps.size())
                answers.add("no answer: " + error);
        }
        return answers;
    }

    /** The answer that stays, once the markers that the step caused are written. */
    static String play(Scene scene, Step step) throws Exception {
        String answer = until(() -> ask(scene, step), said -> step.has("until-ok") ? said.startsWith("ok") : !PASSING.matcher(said).find());
        if (List.of("init", "commit", "abort", "await-timeout").contains(step.verb)) {
            String id = scene.name + "." + step.text("as", "a");
            // The state is empty in an error response, which shows neither that the markers are written nor a timeout.
            List<String> notTimedOut = List.of("Ongoing", "");
            until(() -> CoordinatorSteps.state(scene, id), described -> !PASSING.matcher(Wire.error(described.errorCode())).find()
                && !described.transactionState().startsWith("Prepare")
                && !(step.verb.equals("await-timeout") && notTimedOut.contains(described.transactionState())));
        }
        return answer;
    }

    static String ask(Scene scene, Step step) throws Exception {
        return switch (step.verb) {
            case "find" -> CoordinatorSteps.find(scene, step);
            case "init" -> CoordinatorSteps.init(scene, step);
            case "bump" -> CoordinatorSteps.bump(scene, step);
            case "add", "verify" -> CoordinatorSteps.add(scene, step);
            case "add-group" -> CoordinatorSteps.addGroup(scene, step);
            case "commit", "abort" -> CoordinatorSteps.end(scene, step);
            case "describe" -> CoordinatorSteps.describe(scene, step);
            case "list" -> CoordinatorSteps.list(scene, step);
            case "await-timeout" -> "-";
            case "produce" -> PartitionSteps.produce(scene, step);
            case "marker" -> PartitionSteps.marker(scene, step);
            case "fetch" -> PartitionSteps.fetch(scene, step);
            case "offset" -> PartitionSteps.offset(scene, step);
            case "producers" -> PartitionSteps.producers(scene, step);
            case "stage" -> GroupSteps.stage(scene, step);
            case "store" -> GroupSteps.store(scene, step);
            case "stored" -> GroupSteps.stored(scene, step);
            case "join" -> GroupSteps.join(scene, step);
            case "sync" -> GroupSteps.sync(scene, step);
            case "heartbeat" -> GroupSteps.heartbeat(scene, step);
            case "describe-group" -> GroupSteps.describeGroup(scene, step);
            case "delete-group" -> GroupSteps.deleteGroup(scene, step);
            case "delete-offsets" -> GroupSteps.deleteOffsets(scene, step);
            default -> throw new IllegalArgumentException("no such step: " + step.verb);
        };
    }

    /** The first result that is good, or the last one of SETTLE_MS. */
    static <T> T until(Callable<T> ask, Predicate<T> isGood) throws Exception {
        long deadline = System.currentTimeMillis() + SETTLE_MS;
        T result = ask.call();
        while (!isGood.test(result) && System.currentTimeMillis() < deadline) {
            Thread.sleep(PAUSE_MS);
            result = ask.call();
        }
        return result;
    }

    static void setLevel(Scene scene, short level) throws Exception {
        Callable<Short> current = () -> {
            ApiVersionsResponseData versions = scene.wire.call(new ApiVersionsRequestData().setClientSoftwareName("answers").setClientSoftwareVersion("1"), 4);
            var feature = versions.finalizedFeatures().find("transaction.version");
            return feature == null ? 0 : feature.maxVersionLevel();
        };
        var request = new UpdateFeaturesRequestData();
        request.featureUpdates().add(new UpdateFeaturesRequestData.FeatureUpdateKey().setFeature("transaction.version")
            .setMaxVersionLevel(level).setUpgradeType((byte) (level < current.call() ? 2 : 1)));
        UpdateFeaturesResponseData response = scene.wire.call(request, 2);
        if (until(current, now -> now == level) != level)
            throw new IllegalStateException("transaction.version is not " + level + ": " + response);
    }

    /** A topic of two partitions, both of which have their leader. */
    static Uuid create(String bootstrap, String topic) throws Exception {
        Scene scene = new Scene(topic, bootstrap, topic, Uuid.ZERO_UUID);
        try (Wire wire = scene.wire) {
            var request = new CreateTopicsRequestData();
            request.topics().add(new CreateTopicsRequestData.CreatableTopic().setName(topic).setNumPartitions(2).setReplicationFactor((short) 1));
            CreateTopicsResponseData response = wire.call(request, 7);
            for (String step : List.of("offset v7 p=0", "offset v7 p=1"))
                if (!until(() -> ask(scene, new Step(step)), "ok 0"::equals).equals("ok 0"))
                    throw new IllegalStateException(topic + " has no leader: " + response);
            return response.topics().find(topic).topicId();
        }
    }
}
