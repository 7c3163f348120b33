import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;

import org.apache.kafka.common.utils.internals.Exit;
import org.apache.kafka.tools.TopicCommand;

/**
 * Runs Kafka's tools one after the other, each by its `main`: a JVM for each would take most of the suite's time.
 * Reads a line `{"main", "arguments", "stdin"}` and answers with a line `{"code", "stdout", "stderr"}`.
 */
public class ToolHost {
    static final URL TOOLS_JAR = TopicCommand.class.getProtectionDomain().getCodeSource().getLocation();
    static final ObjectMapper JSON = new ObjectMapper();

    /** Ends a tool where it would end the process. */
    static final class Exited extends Error {
    }

    /** Tools keep counters in static fields, so each run gets their classes anew. */
    static final class FreshTools extends URLClassLoader {
        FreshTools() {
            super(new URL[] {TOOLS_JAR}, ToolHost.class.getClassLoader());
        }

        @Override
        protected synchronized Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
            if (findResource(name.replace('.', '/') + ".class") == null)
                return super.loadClass(name, resolve);
            Class<?> loaded = findLoadedClass(name);
            return loaded != null ? loaded : findClass(name);
        }
    }

    public static void main(String[] args) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        for (String line; (line = in.readLine()) != null;)
            out.println(JSON.writeValueAsString(run(JSON.readTree(line))));
        Runtime.getRuntime().halt(0);
    }

    static Map<String, Object> run(JsonNode request) throws Exception {
        var stdout = new ByteArrayOutputStream();
        var stderr = new ByteArrayOutputStream();
        System.setIn(new ByteArrayInputStream(request.get("stdin").textValue().getBytes(StandardCharsets.UTF_8)));
        System.setOut(new PrintStream(stdout, true, StandardCharsets.UTF_8));
        System.setErr(new PrintStream(stderr, true, StandardCharsets.UTF_8));
        // The first one counts: a process would not have got further.
        List<Integer> codes = new CopyOnWriteArrayList<>();
        List<Runnable> hooks = new CopyOnWriteArrayList<>();
        Exit.setExitProcedure((code, message) -> {
            codes.add(code);
            throw new Exited();
        });
        Exit.setShutdownHookAdder((name, hook) -> hooks.add(hook));
        try (FreshTools tools = new FreshTools()) {
            Thread.currentThread().setContextClassLoader(tools);
            try {
                tools.loadClass(request.get("main").textValue()).getMethod("main", String[].class)
                    .invoke(null, (Object) JSON.treeToValue(request.get("arguments"), String[].class));
                codes.add(0);
            } catch (InvocationTargetException error) {
                if (!(error.getCause() instanceof Exited))
                    error.getCause().printStackTrace();
                codes.add(1);
            }
            hooks.forEach(Runnable::run);
        }
        return Map.of("code", codes.get(0), "stdout", stdout.toString(StandardCharsets.UTF_8), "stderr", stderr.toString(StandardCharsets.UTF_8));
    }
}
