import type { ServerResponse } from 'node:http'
import test, { type ExecutionContext } from 'ava'
import OpenAI, { APIError } from 'openai'
import type { Program } from '../../base/_fake-node.ts'
import { engine } from '../_engines.ts'
import { setUp, until } from '../_set-up.ts'

const EVENTS = { 'content-type': 'text/event-stream' }
const chunk = (content: string): string => `data: ${JSON.stringify({ choices: [{ delta: { content } }] })}\n\n`

async function start(t: ExecutionContext, program: Program) {
  const all = await setUp(t, program)
  await all.begin()
  await until(all.services, ({ state }) => state === 'ready')
  /** What a client reads of an answer, and whether its connection broke. `onPart` is called with each part. */
  const read = async (onPart: () => void | Promise<void> = () => {}, path?: string) => {
    const parts: string[] = []
    const { body } = await all.ask({ model: 'chat', stream: true }, path === undefined ? {} : { path })
    try {
      for await (const part of body!.pipeThrough(new TextDecoderStream())) {
        parts.push(part)
        await onPart()
      }
    } catch {
      return { text: parts.join(''), isBroken: true }
    }
    return { text: parts.join(''), isBroken: false }
  }
  return { ...all, read }
}

/** Its answers end with their connections, as those of many small programs do. */
const closing = (type: Record<string, string>, parts: (res: ServerResponse) => void): Program =>
  engine((_, res) => {
    res.useChunkedEncodingByDefault = false
    res.writeHead(200, { ...type, connection: 'close' })
    parts(res)
  })

test('a stream that breaks ends with an error and a broken connection, and half an event does not hide that', async (t) => {
  const { node, read } = await start(
    t,
    engine((_, res) => {
      res.writeHead(200, EVENTS)
      res.write(`${chunk('Hello')}data: {"choices": [{"del`)
    })
  )
  const { text, isBroken } = await read(() => node.end('j-1', 'provider-lost'))
  t.true(isBroken)
  t.true(text.startsWith(`${chunk('Hello')}data: {"error"`), text)
  t.is(JSON.parse(text.slice(chunk('Hello').length + 'data: '.length)).error.code, 'replica_lost')
})

test('the official client throws the error of a stream that broke', async (t) => {
  const { node, services } = await start(
    t,
    engine((_, res) => void res.writeHead(200, EVENTS).write(chunk('Hello')))
  )
  const { address, key } = await services.list()
  const client = new OpenAI({ baseURL: address, apiKey: key, maxRetries: 0 })
  const stream = await client.chat.completions.create({ model: 'chat', messages: [], stream: true })
  const error = await t.throwsAsync(
    async () => {
      for await (const _ of stream) node.end('j-1', 'provider-lost')
    },
    { instanceOf: APIError }
  )
  t.regex(error.message, /lost in the middle of its response/)
})

test('an answer that ends with its connection is whole if the program is still there', async (t) => {
  const program = closing(EVENTS, (res) => res.end(chunk('Hello')))
  t.deepEqual(await (await start(t, program)).read(), { text: chunk('Hello'), isBroken: false })
})

test('an answer that ends with its connection is broken if the replica was lost, whatever it is', async (t) => {
  for (const type of [EVENTS, { 'content-type': 'text/plain' }]) {
    const { node, read } = await start(
      t,
      closing(type, (res) => void res.write('33 of 400 words\n'))
    )
    const { text, isBroken } = await read(() => node.end('j-1', 'provider-lost'))
    t.true(isBroken)
    t.is(text.includes('replica_lost'), type === EVENTS)
  }
})

test('clients of other APIs get the error in the shape that they know', async (t) => {
  const { node, read } = await start(
    t,
    engine((_, res) => void res.writeHead(200, EVENTS).write('event: ping\ndata: {}\n\n'))
  )
  const { text } = await read(() => node.end('j-1', 'provider-lost'), '/v1/messages')
  t.regex(text, /event: error\ndata: {"type":"error","error":{"message":"the replica was lost/)
})
