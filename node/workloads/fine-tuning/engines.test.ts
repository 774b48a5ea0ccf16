import type { IncomingMessage } from 'node:http'
import { Readable } from 'node:stream'
import test from 'ava'
import { loadAdapter } from './engines.ts'

/** What vLLM 0.32.0 answers. */
const ANSWERS = {
  loaded: [200, "Success: LoRA adapter 'ft:chat:x:1' added successfully."],
  again: [
    400,
    '{"error":{"message":"The lora adapter \'ft:chat:x:1\' has already been loaded.","type":"InvalidUserInput","param":null,"code":400}}'
  ],
  unreadable: [
    404,
    '{"error":{"message":"Loading lora ft:chat:x:1 failed: No adapter found for /x","type":"NotFoundError","param":null,"code":404}}'
  ],
  withoutLeave: [404, '{"detail":"Not Found"}']
} as const

test('vLLM says apart whether it cannot load adapters at all, or cannot read this one', async (t) => {
  const load = async ([statusCode, text]: readonly [number, string]) => {
    const answer = Object.assign(Readable.from([Buffer.from(text)]), { statusCode }) as unknown as IncomingMessage
    return await loadAdapter(
      async () => await Promise.resolve(answer),
      'vllm',
      'ft:chat:x:1',
      '/x',
      new AbortController().signal
    )
  }
  t.is(await load(ANSWERS.loaded), 'loaded')
  t.is(await load(ANSWERS.again), 'loaded')
  t.is(await load(ANSWERS.withoutLeave), 'unable')
  t.regex(((await load(ANSWERS.unreadable)) as { refused: string }).refused, /No adapter found/)
})
