"""One JVM that runs all of Kafka's tools: `java/ToolHost.java`."""

import json
import select
import subprocess


class ToolHost:
    """Starts with the first call, and ends with this process. For one thread at a time."""

    def __init__(self, programs):
        # It holds all that a tool prints, which for a dump of every record does not fit into the clients' 256 MB.
        self.command = [*programs, "-Xmx2g", "ToolHost"]
        self.process = None

    def run(self, main_class, arguments, stdin, timeout):
        """As `subprocess.run` would run the class."""
        if self.process is None or self.process.poll() is not None:
            self.process = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")
        print(json.dumps({"main": main_class, "arguments": arguments, "stdin": stdin}), file=self.process.stdin, flush=True)
        if not select.select([self.process.stdout], [], [], timeout)[0]:
            self.process.kill()
            self.process.wait()
            raise subprocess.TimeoutExpired(main_class, timeout)
        line = self.process.stdout.readline()
        if not line:
            return subprocess.CompletedProcess(main_class, self.process.wait() or 1, "", "the JVM of the tools ended")
        done = json.loads(line)
        return subprocess.CompletedProcess(main_class, done["code"], done["stdout"], done["stderr"])
