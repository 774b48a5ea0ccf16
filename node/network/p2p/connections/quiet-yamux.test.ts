import type { Stream } from '@libp2p/interface'
import { multiaddrConnectionPair } from '@libp2p/utils'
import test from 'ava'
import { chunks, sendAll } from '../frames.ts'
import { quietYamux } from './quiet-yamux.ts'

const MESSAGES = 20

test('each message of a conversation is one packet, and the other side answers at once', async (t) => {
  const [near, far] = multiaddrConnectionPair()
  const muxer = quietYamux({})()
  const [asker, answerer] = [muxer.createStreamMuxer(near), muxer.createStreamMuxer(far)]
  t.teardown(() => {
    for (const one of [asker, answerer]) one.abort(new Error('the test is over'))
  })
  let packets = 0
  for (const connection of [near, far]) {
    const send = connection.send.bind(connection)
    connection.send = (data) => {
      packets += 1
      return send(data)
    }
  }
  const repeat = async (incoming: Stream): Promise<void> => {
    for await (const question of chunks(incoming)) await sendAll(incoming, question.subarray())
  }
  // It ends with the test.
  answerer.addEventListener('stream', ({ detail }) => void repeat(detail).catch(() => {}))
  const stream = (await asker.createStream()) as Stream
  const answers = chunks(stream)
  const ask = async (text: string): Promise<string> => {
    await sendAll(stream, Buffer.from(text))
    return Buffer.from((await answers.next()).value!.subarray()).toString()
  }
  // The first ones open the stream.
  t.is(await ask('hello'), 'hello')
  packets = 0
  for (let at = 0; at < MESSAGES; at++) t.is(await ask(`${at}`), `${at}`)
  t.is(packets, 2 * MESSAGES)
})
