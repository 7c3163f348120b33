// Starts the image in both modes of Testcontainers for Node.js, without and with SASL.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { KafkaContainer } from "@testcontainers/kafka";
import { Wait } from "testcontainers";
import { Kafka } from "kafkajs";

const SECURE_PORT = 9096;

await checkExample();
createKeystore();
// The module chooses its mode by the tag.
for (const [mode, image] of [["KRaft", "raudal:8.0.0"], ["ZooKeeper", "raudal:7.9.0"]]) {
  await checkWithoutWaitStrategy(image);
  await checkSasl(mode, image);
}

async function checkExample() {
  const began = performance.now();
  await using kafka = await new KafkaContainer("raudal:8.0.0")
    .withWaitStrategy(Wait.forLogMessage("Kafka Server started"))
    .start();
  const brokers = [`${kafka.getHost()}:${kafka.getMappedPort(9093)}`];
  report("KRaft", began);
  await exchange({ brokers });
}

// start() then returns before the broker is ready, so there is no time to report, and the client has to retry.
async function checkWithoutWaitStrategy(image) {
  await using kafka = await new KafkaContainer(image).start();
  await exchange({ brokers: [`${kafka.getHost()}:${kafka.getMappedPort(9093)}`], retry: { retries: 10 } });
}

async function checkSasl(mode, image) {
  const began = performance.now();
  await using kafka = await new KafkaContainer(image)
    .withWaitStrategy(Wait.forLogMessage("Kafka Server started"))
    .withSaslSslListener({
      port: SECURE_PORT,
      sasl: { mechanism: "SCRAM-SHA-512", user: { name: "alice", password: "secret" } },
      keystore: { content: readFileSync("keystore.pfx"), passphrase: "changeit" },
    })
    .start();
  report(`${mode}, SASL`, began);
  const brokers = [`${kafka.getHost()}:${kafka.getMappedPort(SECURE_PORT)}`];
  const ssl = { ca: readFileSync("certificate.pem") };
  await exchange({ brokers, ssl, sasl: { mechanism: "scram-sha-512", username: "alice", password: "secret" } });
  await assert.rejects(produce({ brokers, ssl, retry: { retries: 0 } }), /Closed connection|ECONNRESET/);
}

function createKeystore() {
  const openssl = (command) => execFileSync("openssl", command.split(" "));
  const names = "-subj /CN=localhost -addext subjectAltName=DNS:localhost";
  openssl(`req -x509 -newkey rsa:2048 -nodes ${names} -keyout key.pem -out certificate.pem`);
  openssl("pkcs12 -export -inkey key.pem -in certificate.pem -passout pass:changeit -out keystore.pfx");
}

function report(mode, began) {
  console.log(`${mode}: ready in ${Math.round(performance.now() - began)} ms`);
}

async function produce(config) {
  const producer = new Kafka(config).producer();
  try {
    await producer.connect();
    await producer.send({ topic: "orders", messages: [{ value: "paid" }] });
  } finally {
    await producer.disconnect();
  }
}

async function exchange(config) {
  await produce(config);
  const consumer = new Kafka(config).consumer({ groupId: "billing", maxWaitTimeInMs: 100 });
  await consumer.connect();
  await consumer.subscribe({ topic: "orders", fromBeginning: true });
  const { message } = await new Promise((eachMessage, reject) => consumer.run({ eachMessage }).catch(reject));
  await consumer.disconnect();
  assert.equal(message.value.toString(), "paid");
}
