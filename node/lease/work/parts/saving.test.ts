import { PassThrough } from 'node:stream'
import test from 'ava'
import { LeaseSaving, type LeaseSavingOptions } from './saving.ts'

test('what the saver cannot save before a stop is named in the log', async (t) => {
  const [stdin, stdout] = [new PassThrough(), new PassThrough()]
  stdin.on('data', (lines: Buffer) => {
    if (lines.includes('flush\n')) stdout.write('{"problem": "runs.db is not saved"}\n{"flushed": true}\n')
  })
  const saver = { stdin, stdout, exited: new Promise(() => {}) }
  const [stopping, ended] = [new AbortController(), new AbortController()]
  const problems: string[] = []
  const saving = new LeaseSaving({
    attempt: 1,
    self: 'me',
    info: () => ({ isElastic: true, members: ['me'], driver: 'me' }),
    signal: stopping.signal,
    ended: ended.signal,
    emit: () => {},
    ray: { startSaver: async () => saver },
    maxBytes: 1000,
    workdir: () => undefined,
    onProblem: async (text: string) => void problems.push(text)
  } as unknown as LeaseSavingOptions)
  saving.begin()
  stopping.abort()
  await saving.flush(30_000, ended.signal)
  t.deepEqual(problems, ['runs.db is not saved'])
})
