// @kafkajs/confluent-schema-registry. See ../../README.md for the steps.
const fs = require('node:fs');
const { SchemaRegistry } = require('@kafkajs/confluent-schema-registry');

const [step, host] = process.argv.slice(2);
const registry = new SchemaRegistry({ host });

async function write({ versions, cities, topics }) {
  const answer = {};
  for (const [type, schemas] of Object.entries(versions)) {
    const register = schema => registry.register({ type, schema }, { subject: `${topics[type]}-value` });
    const records = [];
    for (const [at, city] of cities.entries()) {
      const record = await registry.encode((await register(schemas[at])).id, city);
      records.push((type === 'PROTOBUF' ? withIndexes(record) : record).toString('base64'));
    }
    const refusal = await register(schemas[2]).then(() => '', String);
    answer[type] = { records, refusal };
  }
  return answer;
}

// This client knows nothing of the message indexes that all others put between the id and the message.
const withIndexes = record => Buffer.concat([record.subarray(0, 5), Buffer.from([0]), record.subarray(5)]);
const withoutIndexes = record => Buffer.concat([record.subarray(0, 5), record.subarray(6)]);

async function read({ written }) {
  const decode = ({ format, records }) => {
    const all = records.map(it => Buffer.from(it, 'base64'));
    return Promise.all(all.map(it => registry.decode(format === 'PROTOBUF' ? withoutIndexes(it) : it)));
  };
  return { cities: await Promise.all(written.map(decode)) };
}

({ write, read })[step](JSON.parse(fs.readFileSync(0, 'utf8'))).then(answer => console.log(JSON.stringify(answer)));
