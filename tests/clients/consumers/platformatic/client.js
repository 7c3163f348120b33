// @platformatic/kafka, which consumes only as a member of a group. See ../../README.md.
'use strict'

const { randomUUID } = require('crypto')
const { setTimeout: sleep } = require('timers/promises')
const { Consumer, FetchIsolationLevels } = require('@platformatic/kafka')

const [bootstrap, rack, ...topics] = process.argv.slice(2)
const groupId = randomUUID()

async function consume(consumer) {
  consumer.on('consumer:group:join', () => console.log('joined'))
  const stream = await consumer.consume({
    topics, mode: 'committed', fallbackMode: 'earliest', isolationLevel: FetchIsolationLevels.READ_COMMITTED,
  })
  for await (const { topic, offset, value } of stream) console.log(`record ${topic} ${offset} ${value?.length ? value : null}`)
}

// The library ends a stream after three retries, and leaves it to the application to start again.
async function main() {
  for (;;) {
    const consumer = new Consumer({
      clientId: 'platformatic', groupId, bootstrapBrokers: bootstrap.split(','), ...(rack && { clientRack: rack }),
    })
    await consume(consumer).catch(console.error)
    await consumer.close(true).catch(console.error)
    await sleep(500)
  }
}

main()
