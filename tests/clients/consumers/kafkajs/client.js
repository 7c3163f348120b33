// KafkaJS, which consumes only as a member of a group. See ../../README.md.
'use strict'

const { randomUUID } = require('crypto')
const { Kafka } = require('kafkajs')

const [bootstrap, rackId, ...topics] = process.argv.slice(2)
const logCreator = () => entry => console.error(JSON.stringify(entry.log))

async function main() {
  const consumer = new Kafka({ brokers: bootstrap.split(','), logCreator }).consumer({ groupId: randomUUID(), rackId })
  consumer.on(consumer.events.GROUP_JOIN, () => console.log('joined'))
  await consumer.subscribe({ topics, fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ topic, message }) => console.log(`record ${topic} ${message.offset} ${message.value}`),
  })
}

main()
