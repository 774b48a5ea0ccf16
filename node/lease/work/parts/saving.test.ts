import { PassThrough } from 'node:stream'
import test from 'ava'
import { LeaseSaving, type LeaseSavingOptions } from './saving.ts'

/** What the log gets if the saver gives this answer to a flush. */
async function problemsOfStop(answer: string, graceMs: number): Promise<string[]> {
  const stdin = new PassThrough()
  const stdout = new PassThrough()
  stdin.on('data', (lines: Buffer) => {
    if (lines.includes('flush\n')) stdout.write(answer)
  })
  const saver = { stdin, stdout, exited: new Promise(() => {}) }
  const stopping = new AbortController()
  const ended = new AbortController()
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
    resultFolders: () => undefined,
    onProblem: async (text: string) => void problems.push(text)
  } as unknown as LeaseSavingOptions)
  saving.begin()
  stopping.abort()
  await saving.flush(graceMs, ended.signal)
  return problems
}

test('what the saver cannot save before a stop is named in the log', async (t) => {
  const answer = '{"problem": "runs.db is not saved"}\n{"flushed": true}\n'
  t.deepEqual(await problemsOfStop(answer, 30_000), ['runs.db is not saved'])
})

test('the log says so if the program is stopped before the saver is done', async (t) => {
  t.regex((await problemsOfStop('\n', 1)).join('\n'), /^the newest files may not be saved for another attempt: .*$/)
})

test('only a program that has run before is said to have no saved files', async (t) => {
  const said = async (holders: string[]): Promise<string> => {
    const stdout = new PassThrough().end('{"restored": ""}\n')
    const texts: string[] = []
    await new LeaseSaving({
      attempt: 4,
      self: 'me',
      ended: new AbortController().signal,
      emit: () => {},
      resultFolders: () => undefined,
      info: () => ({ isElastic: true, members: ['me'], driver: 'me', storage: { holders } }),
      ray: { startSaver: async () => ({ stdin: new PassThrough(), stdout, exited: new Promise(() => {}) }) },
      onRestored: (text: string) => texts.push(text)
    } as unknown as LeaseSavingOptions).restore()
    return texts.join()
  }
  t.is(await said([]), '')
  t.regex(await said(['lost']), /none of its files had been saved/)
})
