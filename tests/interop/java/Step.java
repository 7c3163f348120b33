import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** A line of a scene: `verb vN option=value flag`. harness/scenes.py lists the words. */
final class Step {
    final String verb;
    int version;
    private final Map<String, String> options = new HashMap<>();

    Step(String line) {
        String[] words = line.split(" ");
        verb = words[0];
        for (String word : List.of(words).subList(1, words.length)) {
            String[] pair = word.split("=", 2);
            if (word.matches("v\\d+"))
                version = Integer.parseInt(word.substring(1));
            else
                options.put(pair[0], pair.length == 2 ? pair[1] : "");
        }
    }

    boolean has(String name) {
        return options.containsKey(name);
    }

    String text(String name, String otherwise) {
        return options.getOrDefault(name, otherwise);
    }

    int number(String name, int otherwise) {
        return has(name) ? Integer.parseInt(options.get(name)) : otherwise;
    }

    List<String> list(String name) {
        return text(name, "").isEmpty() ? List.of() : List.of(options.get(name).split(","));
    }

    List<Integer> partitions() {
        List<Integer> partitions = new ArrayList<>();
        for (String one : has("p") ? list("p") : List.of("0"))
            partitions.add(Integer.parseInt(one));
        return partitions;
    }
}
