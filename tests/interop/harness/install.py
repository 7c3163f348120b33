"""Brings the clients into a cache folder, once. Each is pinned; a change of its files installs it anew."""

import dataclasses
import hashlib
import os
import pathlib
import shutil
import subprocess

from .tool_host import ToolHost

PYTHON_PACKAGES = {
    "librdkafka": ["confluent-kafka[avro,json,protobuf]==2.16.1"],
    "kafka-python": [
        "kafka-python==3.0.12",
        "lz4==4.4.5",
        "python-snappy==0.7.3",
        "zstandard==0.25.0",
    ],
}
# Short-lived programs on few cores: skip the optimising compiler, use one collector thread.
JVM_OPTIONS = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xshare:auto", "-Xmx256m"]


@dataclasses.dataclass
class Client:
    """A client program: what to put before `STEP BOOTSTRAP`."""

    name: str
    command: list
    # What to put before `STEP REGISTRY`, if it has serializers for a schema registry.
    schemas: list | None = None


@dataclasses.dataclass
class Installed:
    clients: list
    # Runs Kafka's tools, and the classes of `java/`.
    java: ToolHost
    kafka_libs: pathlib.Path


def cache(root):
    return pathlib.Path(os.environ.get("INTEROP_CACHE", root / ".work" / "interop")).resolve()


def everything(root, here, cache):
    installed = java_only(root, here, cache)
    sources = here / "clients"
    installed.clients = [
        Client("java", [*java_programs(here, installed.kafka_libs, sources / "java", cache / "java"), "Client"]),
        python_client("librdkafka", sources, cache),
        go_client(sources / "franz-go", cache / "franz-go"),
        node_client(sources / "kafkajs", cache / "kafkajs"),
        python_client("kafka-python", sources, cache),
    ]
    return installed


def java_only(root, here, cache):
    libs = kafka_libs(root)
    return Installed([], ToolHost(java_programs(here, libs, here / "java", cache / "programs")), libs)


def kafka_libs(root):
    """Kafka's jars: those of KAFKA_LIBS, else fetched as for the other tests."""
    given = os.environ.get("KAFKA_LIBS")
    if given:
        return pathlib.Path(given)
    found = run([root / "tests" / "tools", "kafka-libs"], stdout=subprocess.PIPE).stdout
    return pathlib.Path(found.decode().strip().splitlines()[-1])


def application(here, cache, name, kafka_libs):
    """What to put before a class of `apps/NAME`. Its jars are those of its pom.xml, else Kafka's."""
    source, libs = here / "apps" / name, kafka_libs
    if (source / "pom.xml").is_file():
        libs = cache / f"{name}-libs"
        if is_stale(source, libs):
            run(["mvn", "--quiet", "--file", source / "pom.xml", "dependency:copy-dependencies", f"-DoutputDirectory={libs}"])
            done(source, libs)
    return [*java_programs(here, libs, source, cache / f"{name}-classes"), "-Xmx1g"]


def java_programs(here, libs, source, target):
    """Compiles a folder against the jars of `libs`: what to put before the name of one of its classes."""
    compiled_with = [jar.name for jar in libs.glob("kafka-clients-*.jar")]
    if any(source.glob("*.java")) and is_stale(source, target, compiled_with):
        quick = [f"-J{option}" for option in JVM_OPTIONS]
        run(["javac", *quick, "-proc:none", "-cp", f"{libs}/*", "-d", target, *source.glob("*.java")])
        done(source, target, compiled_with)
    log4j = here / "harness" / "log4j.properties"
    return ["java", *JVM_OPTIONS, f"-Dlog4j.configuration=file:{log4j}", "-cp", f"{libs}/*:{target}:{source}"]


def python_client(name, sources, cache):
    source, target = sources / name, cache / name
    packages = PYTHON_PACKAGES[name]
    if is_stale(source, target, packages):
        run(["python3", "-m", "venv", target])
        pip = [target / "bin" / "pip", "install", "--quiet", "--disable-pip-version-check"]
        run([*pip, *packages])
        done(source, target, packages)
    python, schemas = target / "bin" / "python", source / "schemas.py"
    return Client(name, [python, source / "client.py"], [python, schemas] if schemas.is_file() else None)


def go_client(source, target):
    if is_stale(source, target):
        run(["go", "build", "-o", target / "client", "."], cwd=source)
        done(source, target)
    return Client("franz-go", [target / "client"], [target / "client", "schemas"])


def rust_client(source, target):
    """Only a client of schema registries. It takes minutes to compile, so it takes part on request."""
    if is_stale(source, target):
        shutil.copytree(source, target, dirs_exist_ok=True)
        run(["cargo", "build", "--quiet", "--target-dir", target / "target"], cwd=target)
        done(source, target)
    return Client("rust", [], [target / "target" / "debug" / "schemas"])


def node_client(source, target):
    if is_stale(source, target):
        for path in [source / "package.json", *source.glob("*.js")]:
            shutil.copy(path, target / path.name)
        npm = ["npm", "install", "--silent", "--no-audit", "--no-fund", "--no-package-lock"]
        run(npm, cwd=target)
        done(source, target)
    return Client("kafkajs", ["node", target / "client.js"], ["node", target / "schemas.js"])


def is_stale(source, target, packages=()):
    """Whether `target` must be made; then it is there, and empty."""
    mark = target / "installed"
    if mark.is_file() and mark.read_text() == fingerprint(source, packages):
        return False
    shutil.rmtree(target, ignore_errors=True)
    target.mkdir(parents=True)
    return True


def done(source, target, packages=()):
    (target / "installed").write_text(fingerprint(source, packages))


def fingerprint(source, packages):
    digest = hashlib.sha256(repr((str(source), packages)).encode())
    for path in sorted(source.iterdir()):
        if path.is_file():
            digest.update(path.read_bytes())
    return digest.hexdigest()


def run(command, **options):
    return subprocess.run([str(part) for part in command], check=True, **options)
