import { execFileSync } from 'node:child_process'
import { closeSync, constants, openSync, readFileSync, rmSync } from 'node:fs'
import { appendFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { aborted } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { LiveLog } from '../../files/logs/live-log.ts'
import { openSparseLog } from '../../files/logs/sparse-log.ts'
import { epoch, JOB, lease, testWork } from './_fakes.ts'
import { RankLogs } from '../runtime/rank-logs.ts'
import { LineSplitter } from '../runtime/tail.ts'
import { hostNames, jobName } from './names.ts'
import { TransferError } from '../../files/transfer/errors.ts'
import { gapLine, MISSING_END_LINE } from '../../core/text/log-gap.ts'

test('members find each other by host name and rank, and by the provider’s name if it is valid and unique', (t) => {
  const member = (peer: string, name: string, rank: number) => ({ peer, name, rank, address: `100.64.0.${rank + 1}` })
  const members = [member('a', 'Alice', 0), member('b', 'twin', 1), member('c', 'twin', 2), member('d', 'localhost', 3)]
  t.deepEqual(hostNames(members, { job: JOB, attempt: 1 }), [
    { address: '100.64.0.1', names: [`swarm-${jobName('a', JOB, 1)}`, 'rank0', 'alice'] },
    { address: '100.64.0.2', names: [`swarm-${jobName('b', JOB, 1)}`, 'rank1'] },
    { address: '100.64.0.3', names: [`swarm-${jobName('c', JOB, 1)}`, 'rank2'] },
    { address: '100.64.0.4', names: [`swarm-${jobName('d', JOB, 1)}`, 'rank3'] }
  ])
})

test('lines are split at their ends, however the pieces arrive, and when they are too long', (t) => {
  const lines: string[] = []
  const splitter = new LineSplitter((found) => lines.push(...found.map(String)))
  for (const piece of ['on', 'e\ntwo\n\nth', 'ree\n']) splitter.write(Buffer.from(piece))
  t.deepEqual(lines, ['one', 'two', '', 'three'])
  splitter.write(Buffer.from(`${'x'.repeat(20_000)}\nend`))
  splitter.end()
  splitter.end()
  t.deepEqual(
    lines.slice(4).map((line) => line.length),
    [16_384, 3616, 3]
  )
})

const NEVER_MS = 600_000

/** Merges the logs of two ranks: a file of this member, and the pieces that `follow` returns for the other one. */
async function logs(
  t: ExecutionContext,
  follow: (offset: number, signal: AbortSignal) => AsyncIterable<Buffer>,
  { hasSucceeded = true, openOwn = openSparseLog } = {}
) {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-ranks-'))
  // A step that was under way when the test ended may still write there: then it is tried again.
  t.teardown(() => rm(dir, { recursive: true, force: true, maxRetries: 20 }))
  const ownFile = join(dir, 'rank.log')
  const file = join(dir, 'program.log')
  await Promise.all([writeFile(ownFile, ''), writeFile(file, '')])
  const own = new LiveLog(ownFile, false, openOwn)
  const reported: Array<[string, string[]]> = []
  const ranks = new RankLogs({
    self: 'me',
    job: JOB,
    attempt: 1,
    members: [
      { peer: 'me', rank: 0, address: '100.64.0.1' },
      { peer: 'other', rank: 1, address: '100.64.0.2' }
    ],
    own,
    hasSucceeded: () => hasSucceeded,
    file,
    client: {
      followLog: (_peer, _job, _attempt, offset, signal) => follow(offset, signal) as AsyncGenerator<Buffer>
    },
    onLastLines: (peer, lines) => reported.push([peer, lines])
  })
  return {
    ranks,
    own,
    ownFile,
    file,
    reported,
    lines: async () => (await readFile(file, 'utf8')).split('\n').slice(0, -1)
  }
}

test('the logs of all ranks are merged line by line, and a broken connection goes on at the next byte', async (t) => {
  const text = Buffer.from('first\nsecond\nthird')
  const asked: number[] = []
  const { ranks, own, ownFile, lines } = await logs(t, async function* (offset) {
    asked.push(offset)
    if (asked.length === 1) throw new Error('not started yet')
    yield text.subarray(offset, offset + 9)
    if (asked.length < 4) throw new Error('cut')
  })
  await appendFile(ownFile, 'mine\npart')
  own.complete()
  await ranks.drain(NEVER_MS, NEVER_MS)
  t.deepEqual(asked, [0, 0, 9, 18])
  t.true(ranks.merged.isComplete)
  const all = await lines()
  t.deepEqual(
    all.filter((line) => line.startsWith('(rank 0')),
    ['mine', 'part'].map((line) => `(rank 0, ip=100.64.0.1) ${line}`)
  )
  t.deepEqual(
    all.filter((line) => line.startsWith('(rank 1')),
    ['first', 'second', 'third'].map((line) => `(rank 1, ip=100.64.0.2) ${line}`)
  )
})

test('a silent member is waited for only until the timeout, and its last lines are reported', async (t) => {
  const hangs = Promise.withResolvers<void>()
  t.teardown(() => hangs.resolve())
  const { ranks, own, reported, lines } = await logs(t, async function* () {
    yield Buffer.from(Array.from({ length: 30 }, (_, at) => `line ${at}\n`).join(''))
    await hangs.promise
  })
  own.complete()
  while (reported.length === 0) await new Promise((resolve) => setTimeout(resolve, 20))
  t.deepEqual(reported, [['other', Array.from({ length: 20 }, (_, at) => `line ${at + 10}`)]])
  setTimeout(() => hangs.resolve(), 60)
  await ranks.drain(30)
  t.is((await lines()).length, 30)
})

const SILENCE_MS = 100

/** A member whose last line is ready as soon as the lead listens again. */
async function* twoLines(signal: AbortSignal, between = () => {}): AsyncGenerator<Buffer> {
  yield Buffer.from('first\n')
  between()
  await delay(1, undefined, { signal })
  yield Buffer.from('last\n')
}

test.serial("a stall of the lead's event loop does not count as a member's silence", async (t) => {
  const stall = () => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2 * SILENCE_MS)
  const { ranks, own, lines } = await logs(t, (_, signal) => twoLines(signal, stall))
  own.complete()
  await ranks.drain(SILENCE_MS, NEVER_MS)
  t.is((await lines()).at(-1), '(rank 1, ip=100.64.0.2) last')
})

test.serial("a slow write of the merged log does not count as a member's silence", async (t) => {
  const start = Promise.withResolvers<void>()
  const { ranks, own, file } = await logs(t, async function* (_, signal) {
    await start.promise
    yield* twoLines(signal)
  })
  // A write to a FIFO waits until it has a reader.
  rmSync(file)
  execFileSync('mkfifo', [file])
  start.resolve()
  own.complete()
  const drained = ranks.drain(SILENCE_MS, NEVER_MS)
  await delay(3 * SILENCE_MS)
  const reader = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK)
  t.teardown(() => closeSync(reader))
  await drained
  t.regex(readFileSync(reader, 'utf8'), /first\n.*last\n$/)
})

test("the lead's own log is merged whole, even if it is slow to read", async (t) => {
  const openOwn = async (file: string) => await openSparseLog(await delay(3 * SILENCE_MS, file))
  const { ranks, own, ownFile, lines } = await logs(t, async function* () {}, { openOwn })
  await appendFile(ownFile, 'mine\n')
  own.complete()
  await ranks.drain(SILENCE_MS, NEVER_MS)
  t.deepEqual(await lines(), ['(rank 0, ip=100.64.0.1) mine'])
})

test('readers of the merged log get several lines at a time', async (t) => {
  const { ranks, own } = await logs(t, async function* () {
    for (let at = 0; at < 200; at++) {
      yield Buffer.from(`line ${at}\n`)
      await new Promise((resolve) => setTimeout(resolve, 2))
    }
  })
  own.complete()
  const startedAt = performance.now()
  const pieces: string[] = []
  const reading = (async () => {
    for await (const piece of ranks.merged.read(0, new AbortController().signal)) pieces.push(String(piece))
  })()
  await ranks.drain(NEVER_MS, NEVER_MS)
  await reading
  t.is(pieces.join('').split('\n').length - 1, 200)
  t.true(pieces.length <= 3 + (performance.now() - startedAt) / 100, `${pieces.length} pieces`)
})

test("a gap in a rank's log is reported, and a broken connection resumes after it", async (t) => {
  const { ranks, own, lines } = await logs(t, async function* (offset) {
    if (offset > 0) return yield Buffer.from(`from ${offset}`)
    yield* ['one', gapLine(3, 5000), 'two\n'].map((text) => Buffer.from(text))
    throw new Error('cut')
  })
  own.complete()
  await ranks.drain(NEVER_MS, NEVER_MS)
  const expected = ['one', gapLine(3, 5000).trim(), 'two', 'from 5004']
  t.deepEqual(
    await lines(),
    expected.map((line) => `(rank 1, ip=100.64.0.2) ${line}`)
  )
})

test('a backlog that does not arrive in time is reported', async (t) => {
  const { ranks, own, lines } = await logs(t, async function* () {
    yield Buffer.from('line\n')
    throw new Error('cut')
  })
  own.complete()
  await ranks.drain(60_000, 20)
  t.true((await lines()).includes('(rank 1, ip=100.64.0.2) [swarm: the end of this log could not be downloaded]'))
})

test('with `--per-node` the program gets its rank, and the lead keeps the merged log', async (t) => {
  const { work, kept, done, exit, reported, prepare, join: joinMesh, start, stop } = await testWork(t)
  prepare()
  joinMesh()
  start()
  await reported('workReady')
  work.handle({ type: 'startProgram', lease, epoch, command: ['torchrun', 'x.py'], requester: 'asker', rank: 0 })
  exit({ code: 0, signal: null, oomKilled: false, lastLines: [], summary: 'exit code 0' })
  await reported('programExited')
  stop(true)
  t.is((await reported('stopped')).log?.sha256, 'log')
  t.true(
    done.some((step) => /^driver torchrun x\.py .*"SWARM_NODE_RANK":"0"/.test(step)),
    done.join('\n')
  )
  t.deepEqual(kept, ['output', '(rank 0, ip=100.64.0.1) hello\n'])
})

for (const [rank, texts, responses, hasSucceeded, isReported] of [
  ['prints nothing', [], ['end'], true, false],
  ['never started', [], ['gone'], true, false],
  ['is slow to stop', ['line\n'], ['silence'], false, false],
  ['is unreachable', [], ['unreachable'], true, true],
  ['stalls before its first line', [], ['silence'], true, true],
  ['ended during an outage', [], ['cut', 'gone'], true, true]
] as const)
  test(`a rank that ${rank} has ${isReported ? 'a' : 'no'} line about a missing end`, async (t) => {
    let tries = 0
    const follow = async function* (_: number, signal: AbortSignal): AsyncGenerator<Buffer> {
      const response = responses.at(tries++ === 0 ? 0 : -1)!
      for (const text of texts) yield Buffer.from(text)
      if (response === 'silence') await aborted(signal, t)
      if (response !== 'end') throw new TransferError(response === 'silence' ? 'cut' : response, '')
    }
    const { ranks, own, lines } = await logs(t, follow, { hasSucceeded })
    own.complete()
    await ranks.drain(30, NEVER_MS)
    t.is((await lines()).join().includes(MISSING_END_LINE), isReported)
  })
