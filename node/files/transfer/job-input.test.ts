import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { duplexPair } from 'node:stream'
import { text } from 'node:stream/consumers'
import test, { type ExecutionContext } from 'ava'
import { InputAnswer, InputTag, JobInput } from './job-input.ts'
import { frame, SentFrameType } from './shell-frames.ts'

const KEPT_BYTES = 1000

async function connect(t: ExecutionContext) {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-input-'))
  const input = new JobInput(join(dir, 'stdin'), KEPT_BYTES)
  t.teardown(async () => await input.remove().then(() => rm(dir, { recursive: true })))
  const [sender, connection] = duplexPair()
  input.receive(connection)
  return { dir, input, sender: sender.on('error', () => {}) }
}

async function readAll(input: JobInput, offset: number): Promise<{ bytes: Buffer; isComplete: boolean }> {
  const chunks = await Array.fromAsync(input.read(offset, new AbortController().signal))
  return {
    bytes: Buffer.concat(chunks.map((chunk) => chunk.subarray(1))),
    isComplete: chunks.at(-1)?.[0] === InputTag.end
  }
}

const whole = (bytes: Buffer): Buffer =>
  Buffer.concat([frame(SentFrameType.input, bytes), frame(SentFrameType.inputEnd)])

test('a complete input serves a new connection, a new attempt and a restarted node, until it is removed', async (t) => {
  const { dir, input, sender } = await connect(t)
  const bytes = randomBytes(KEPT_BYTES)
  sender.write(whole(bytes))
  t.is(await text(sender), InputAnswer.stored)
  t.deepEqual(await readAll(input, 600), { bytes: bytes.subarray(600), isComplete: true })
  const restarted = new JobInput(join(dir, 'stdin'))
  t.deepEqual(await readAll(restarted, 0), { bytes, isComplete: true })
  await restarted.remove()
  t.deepEqual(await readdir(dir), [])
})

test('the sender is asked when a provider reads, and an input without its end is cut', async (t) => {
  const { input, sender } = await connect(t)
  t.is(sender.read(), null)
  const reading = readAll(input, 0)
  t.is(String(await once(sender, 'data')), InputAnswer.wanted)
  sender.end(frame(SentFrameType.input, 'half'))
  t.deepEqual(await reading, { bytes: Buffer.from('half'), isComplete: false })
})

test('of an input that is larger than the file, only the end can be read again', async (t) => {
  const { input, sender } = await connect(t)
  const bytes = randomBytes(1.5 * KEPT_BYTES)
  sender.write(whole(bytes))
  await text(sender)
  t.deepEqual(await readAll(input, 500), { bytes: bytes.subarray(500), isComplete: true })
  t.deepEqual(await readAll(input, 499), { bytes: Buffer.alloc(0), isComplete: false })
})
