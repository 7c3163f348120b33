"""Serializers of schema registries against Raudal's registry, its validation and its REST proxy.

Each client writes a city with two versions of a schema, and is refused a third. What it wrote has to pass a topic with
validation, to come out of the REST proxy as the same city, and to be read by every other client and by kcli. Every
client also has to read what kcli wrote.
"""

import base64
import json
import subprocess
import urllib.error
import urllib.request

from suitekit.launcher import environment, reserve_port

from . import server

STEP_S = 120
CITIES = [{"name": "Bogotá", "people": 7}, {"name": "Quito", "people": 2, "country": "Ecuador"}]


def avro(people, *more):
    fields = [{"name": "name", "type": "string"}, {"name": "people", "type": people}, *more]
    return json.dumps({"type": "record", "name": "City", "namespace": "geo", "fields": fields}, indent=2)


def json_schema(people, **more):
    properties = {"name": {"type": "string"}, "people": {"type": people}, **more}
    return json.dumps({"title": "City", "type": "object", "properties": properties, "additionalProperties": False})


def protobuf(people, more=""):
    return f'syntax = "proto3"; package geo; message City {{ string name = 1; {people} people = 2; {more} }}'


# The first version, one that may follow it, and one that may not.
VERSIONS = {
    "AVRO": [avro("int"), avro("int", {"name": "country", "type": "string", "default": ""}), avro("string")],
    "JSON": [json_schema("integer"), json_schema("integer", country={"type": "string"}), json_schema("string")],
    "PROTOBUF": [protobuf("int32"), protobuf("int32", "string country = 3;"), protobuf("string")],
}
EMBEDDINGS = {"AVRO": "avro", "JSON": "jsonschema", "PROTOBUF": "protobuf"}


def run(options, clients, root, work, report):
    work.mkdir()
    registry, proxy = (f"http://127.0.0.1:{reserve_port()}" for _ in range(2))
    more = f"schema.registry.listeners={registry}\nrest.proxy.listeners={proxy}\nhttp.listeners=\n"
    with server.running(options, root, work, None, more=more) as target:
        scene = Scene(registry, proxy, report)
        written = [one for client in clients for one in scene.write(client)]
        binary = server.raudal(options, root).with_name("kcli")
        kcli = Kcli(binary, target.bootstrap, registry)
        for one in written:
            report.add("kcli", f"decodes {one['topic']}", kcli.decode(one["topic"]))
        written += [kcli.write(kind) for kind in VERSIONS]
        for client in clients:
            scene.read(client, written)
            if client.name == "librdkafka":
                report.add(client.name, "more", scene.ask(client, "more", {"bootstrap": target.bootstrap}).get("error"))


class Scene:
    def __init__(self, registry, proxy, report):
        self.registry, self.proxy, self.report = registry, proxy, report
        self.formats = {}

    def write(self, client):
        """Returns the format, the topic and the records for each format that the client has."""
        topics = {kind: f"{client.name}-{kind.lower()}" for kind in VERSIONS}
        answer = self.ask(client, "write", {"versions": VERSIONS, "cities": CITIES, "topics": topics})
        if "error" in answer:
            self.report.add(client.name, "write", answer["error"])
            return []
        self.formats[client.name] = list(answer)
        for kind, done in answer.items():
            versions = call(f"{self.registry}/subjects/{topics[kind]}-value/versions")
            is_refused = "incompatible" in done["refusal"] and versions == [1, 2]
            self.report.add(client.name, f"{kind} evolves", None if is_refused else f"{done['refusal']}; {versions}")
            self.report.add(client.name, f"{kind} valid", self.through_the_broker(kind, topics[kind], done["records"]))
        return [{"format": kind, "topic": topics[kind], "records": it["records"]} for kind, it in answer.items()]

    def through_the_broker(self, kind, topic, records):
        cluster = call(f"{self.proxy}/v3/clusters")["data"][0]["topics"]["related"]
        call(cluster, {"topic_name": topic, "configs": [{"name": "confluent.value.schema.validation", "value": "true"}]})
        cut = base64.b64encode(base64.b64decode(records[0])[:-1]).decode()
        for values, is_taken in [(records, True), ([cut], False)]:
            sent = {"records": [{"value": it} for it in values]}
            outcomes = call(f"{self.proxy}/topics/{topic}", sent, "binary")["offsets"]
            if any((it["error"] is None) != is_taken for it in outcomes):
                return f"{values}: {outcomes}"
        read = call(f"{self.proxy}/topics/{topic}/partitions/0/records?offset=0&timeout=30000", None, EMBEDDINGS[kind])
        return None if [it["value"] for it in read] == CITIES else f"the proxy reads {read}"

    def read(self, client, written):
        for kind in self.formats.get(client.name, []):
            wanted = [it for it in written if it["format"] == kind]
            answer = self.ask(client, "read", {"written": wanted})
            is_same = answer.get("cities") == [CITIES] * len(wanted)
            self.report.add(client.name, f"{kind} reads all", None if is_same else str(answer))

    def ask(self, client, step, request):
        command = [*map(str, client.schemas), step, self.registry]
        done = subprocess.run(command, input=json.dumps(request), capture_output=True, text=True, timeout=STEP_S)
        return json.loads(done.stdout) if done.returncode == 0 else {"error": done.stderr[-2000:]}


class Kcli:
    """Reads schemas through the broker when it consumes, and over HTTP when it produces."""

    def __init__(self, binary, bootstrap, registry):
        if not binary.is_file():
            raise SystemExit(f"{binary} is missing: build it together with the server")
        self.binary, self.bootstrap, self.registry = binary, bootstrap, registry

    def decode(self, topic):
        values = [record["value"] for record in self.consume(topic, "--decode", "schemas")]
        return None if values == CITIES else f"kcli reads {values}"

    def write(self, kind):
        topic = f"kcli-{kind.lower()}"
        self.run("topic", "create", topic, "-p", "1")
        for schema, city in zip(VERSIONS[kind], CITIES):
            call(f"{self.registry}/subjects/{topic}-value/versions", {"schemaType": kind, "schema": schema})
            self.run("produce", topic, "--value-schema", f"{topic}-value", "--registry-url", self.registry, lines=json.dumps(city) + "\n")
        records = [
            record["value"] if record.get("valueEncoding") == "base64" else base64.b64encode(record["value"].encode()).decode()
            for record in self.consume(topic)
        ]
        return {"format": kind, "topic": topic, "records": records}

    def consume(self, topic, *options):
        lines = self.run("consume", topic, "--from-beginning", "-e", "-o", "jsonl", *options)
        return [json.loads(line) for line in lines.splitlines()]

    def run(self, *arguments, lines=""):
        command = [str(self.binary), *arguments, "-b", self.bootstrap]
        done = subprocess.run(command, input=lines.encode(), capture_output=True, timeout=STEP_S, env=environment())
        if done.returncode != 0:
            raise SystemExit(f"{' '.join(command)}: {done.stderr.decode()}")
        return done.stdout


def call(url, body=None, embedding=None):
    media_type = f"application/vnd.kafka.{embedding}.v2+json" if embedding else "application/json"
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(url, data, {"Content-Type": media_type, "Accept": media_type})
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=STEP_S) as answer:
            return json.load(answer)
    except urllib.error.HTTPError as refusal:
        raise SystemExit(f"{url}: {refusal.read().decode()}") from None
