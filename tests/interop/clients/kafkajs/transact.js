// The step `transact`: a script of calls, with an answer for each.
'use strict'

const TIMEOUT_MS = 30_000

async function transact(kafka, { id, script }) {
  const producers = {}
  const open = {}
  const send = (name, topic, values) => open[name].send({ topic, messages: values.map(value => ({ value })) })
  const calls = {
    async init({ producer }) {
      producers[producer] = kafka.producer({ transactionalId: id, maxInFlightRequests: 1, idempotent: true })
      await producers[producer].connect()
    },
    // KafkaJS asks for its producer id with the first transaction.
    begin: async ({ producer }) => void (open[producer] = await producers[producer].transaction()),
    send: async ({ producer, topic, values }) => void (await send(producer, topic, values)),
    commit: async ({ producer }) => void (await open[producer].commit()),
    abort: async ({ producer }) => void (await open[producer].abort()),
    async read({ topic, isolation, count }) {
      const messages = await poll(kafka, `${topic}-${isolation}`, isolation, topic, count)
      return messages.map(({ value }) => String(value))
    },
    async copy({ producer, topic, to, spare, count, commit }) {
      const messages = await poll(kafka, id, 'read_committed', topic, count)
      await calls.begin({ producer })
      await send(producer, to, messages.map(({ value }) => String(value).toUpperCase()))
      const partitions = [{ partition: 0, offset: String(Number(messages.at(-1).offset) + 1) }]
      await open[producer].sendOffsets({ consumerGroupId: id, topics: [{ topic, partitions }] })
      await calls[commit ? 'commit' : 'abort']({ producer })
      // Its consumers do not ask for stable offsets, so the next one must not come before the marker.
      // A transaction takes partitions only once the one before it is complete.
      await calls.begin({ producer })
      await send(producer, spare, ['wait'])
      await calls.abort({ producer })
    },
  }
  const answers = []
  for (const call of script) answers.push(await calls[call.do](call).then(answer => answer ?? null, String))
  await Promise.all(Object.values(producers).map(producer => producer.disconnect()))
  return answers
}

async function poll(kafka, groupId, isolation, topic, count) {
  const consumer = kafka.consumer({ groupId, readUncommitted: isolation === 'read_uncommitted', maxWaitTimeInMs: 100 })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  const messages = []
  await new Promise((resolve, reject) => {
    setTimeout(resolve, TIMEOUT_MS).unref()
    consumer.run({ autoCommit: false, eachMessage: async ({ message }) => void (messages.push(message) === count && resolve()) }).catch(reject)
  })
  await consumer.disconnect()
  return messages.slice(0, count)
}

module.exports = transact
