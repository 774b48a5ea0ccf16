import { PassThrough } from 'node:stream'
import { install } from '@sinonjs/fake-timers'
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

const { signal: NEVER } = new AbortController()

/** A second attempt. Its saver prints `lines`, and `orders` lists what it is told after its settings. */
function open(lines: object[], info: object = {}, attempt = 2) {
  const seen = { settings: {}, orders: [] as string[], log: [] as string[], events: [] as string[] }
  const stdout = new PassThrough()
  let hasExited = false
  const exited = Promise.withResolvers<{ code: number | null }>()
  for (const line of lines) stdout.write(`${JSON.stringify(line)}\n`)
  const write = (line: string): void => {
    if (line.startsWith('{')) seen.settings = JSON.parse(line) as object
    else seen.orders.push(line.trim())
    if (line === 'flush\n' && !hasExited) stdout.write('{"flushed": true}\n')
    if (line === 'finish\n') exited.resolve({ code: 0 })
  }
  const saver = { stdin: { on: () => {}, write }, stdout, exited: exited.promise, kill: write }
  const saving = new LeaseSaving({
    attempt,
    self: 'me',
    info: () => ({ isElastic: true, members: ['other', 'me'], driver: 'me', ...info }),
    signal: NEVER,
    ended: NEVER,
    emit: (event: string) => seen.events.push(event),
    ray: { startSaver: async () => saver },
    maxBytes: 1000,
    resultFolders: () => undefined,
    onPreparing: () => {},
    onRestored: (text: string) => seen.log.push(text),
    onProblem: async (text: string) => seen.log.push(text)
  } as unknown as LeaseSavingOptions)
  const exit = (code: number | null): void => {
    hasExited = true
    exited.resolve({ code })
  }
  return { saving, seen, exit }
}

test('a later attempt of a restartable job restores its files, and its lead says what it found', async (t) => {
  const syncLocal = { driver: 'other', sync: { mode: 'local' } }
  for (const [restored, info, attempt, log, settings] of [
    [
      'a.pt',
      { members: ['me'] },
      2,
      /resumes from its saved files: a.pt/,
      { member: { is_lead: true, is_resilient: false, peer: '' }, places: { has_ray_results: true } }
    ],
    [
      'a.pt',
      syncLocal,
      2,
      /^$/,
      { member: { is_lead: false, is_resilient: true }, places: { has_ray_results: false } }
    ],
    ['a.pt', { isElastic: false }, 2, /^$/, { member: undefined }],
    ['a.pt', {}, 1, /^$/, { member: undefined }]
  ] as const) {
    const { saving, seen } = open([{ restored }], info, attempt)
    await saving.restore()
    t.regex(seen.log.join(), log)
    t.like(seen.settings, settings)
    t.false(saving.isSignaled)
  }
})

const ALONE = { members: ['me'] }

test('files are saved before a stop, and after the end unless a signal may have cut a write short', async (t) => {
  for (const [info, signal, exitCode, hasHandledStop, orders] of [
    [{}, '', 0, false, 'begin flush stopping exited finish'],
    [{}, '', 1, false, 'begin flush stopping failed finish'],
    [{}, 'SIGTERM', 143, true, 'begin flush stopping failed finish'],
    [ALONE, 'SIGTERM', 143, false, 'begin flush stopping SIGKILL finish'],
    [ALONE, 'SIGKILL', 137, true, 'begin flush stopping SIGKILL finish'],
    [{}, 'SIGTERM', 143, false, 'begin flush stopping killed finish'],
    [{ isReplacement: true }, '', 0, false, 'finish'],
    [{ isElastic: false }, '', 0, false, '']
  ] as const) {
    const { saving, seen } = open([{ restored: 'a.pt' }], { driver: 'other', ...info })
    await saving.restore()
    saving.begin()
    await saving.flush(60_000, NEVER)
    await saving.programEnded({ signal, exitCode }, hasHandledStop)
    await saving.flush(60_000, NEVER)
    await saving.finish(NEVER)
    t.is(seen.orders.join(' '), orders)
    t.deepEqual(seen.log, [])
  }
})

test.serial("a default backup begins after its delay, and only for a friend's job that cannot restart", async (t) => {
  const clock = install({ toFake: ['setTimeout', 'clearTimeout'] })
  t.teardown(() => clock.uninstall())
  for (const [info, runsMs, member] of [
    [{}, 59_000, undefined],
    [{}, 60_000, { attempt: 1, every_s: 60, max_bytes: 500 }],
    [{ isStranger: true }, 60_000, undefined],
    [{ isElastic: true }, 2000, { attempt: 2, every_s: 0, max_bytes: 1000 }]
  ] as const) {
    const { saving, seen } = open([], { ...ALONE, isElastic: false, isStranger: false, ...info })
    saving.open({ everyMs: 60_000, maxBytes: 500 })
    saving.begin()
    await clock.tickAsync(runsMs)
    await saving.end()
    await clock.tickAsync(60_000)
    t.like(seen.settings, { member })
  }
})

test('a saver that exits fails the restore, does not hold up the stop, and its crash is reported', async (t) => {
  for (const code of [1, 0, null]) {
    const { saving, seen, exit } = open([], { driver: 'other' })
    const restoring = saving.restore()
    saving.begin()
    exit(code)
    await t.throwsAsync(restoring, { message: /could not be restored: the saver has exited/ })
    await saving.flush(1, NEVER)
    t.regex(seen.log.join(), code === 1 ? /the saver exited with 1/ : /^$/)
  }
})

test('a restore that failed in part keeps the program from starting', async (t) => {
  const { saving, seen } = open([{ unrestored: 'a.pt: No space left on device' }], {})
  await t.throwsAsync(saving.restore(), { message: /could not be restored: a\.pt: No space/ })
  t.deepEqual(seen.log, [])
})

test("the saver's reports become events, and only its first 20 problems reach the log", async (t) => {
  const problems = Array.from({ length: 21 }, () => ({ problem: 'too large' }))
  const { saving, seen } = open([...problems, { saved: 1, signaled: true }, { restored: '' }], { driver: 'other' })
  await saving.restore()
  t.is(seen.log.length, 20)
  t.deepEqual(seen.events.slice(20), ['saving:failed', 'saving:saved', 'saving:restored'])
  t.true(saving.isSignaled)
})
