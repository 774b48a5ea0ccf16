import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { scratch, writeSet } from '../../../files/data/_sets.ts'
import { LiveLog } from '../../../files/logs/live-log.ts'
import { markAsStderr } from '../../../files/logs/log-marks.ts'
import { type LogOptions, readLog } from './logs.ts'
import type { FoundJob } from './event-history.ts'
import { gapLine } from '../../../core/text/log-gap.ts'
import { LogWriter } from '../../../files/logs/log-segments.ts'

test('readers of a log with marks neither see nor count them, unless they ask for them', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-logs-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const file = join(dir, 'log')
  const stored = `one\n${markAsStderr(Buffer.from('two\n')).toString()}three\n`
  writeFileSync(file, stored)
  const files = { log: () => new LiveLog(file), logFile: () => file }
  const read = async (isPast: boolean, options: LogOptions): Promise<string> => {
    const found = { view: { job: 'j-1', phase: 'ended' }, record: { hasLogMarks: true }, isPast } as unknown as FoundJob
    const chunks = await Array.fromAsync(readLog(found, files, options))
    // A reader resumes at the end of its last chunk.
    let position = options.offset ?? 0
    for (const { offset, bytes } of chunks) {
      t.is(offset, position)
      t.not(bytes.length, 0)
      position += bytes.length
    }
    return Buffer.concat(chunks.map(({ bytes }) => bytes)).toString()
  }
  for (const isPast of [false, true]) {
    for (let offset = 0; offset < 16; offset++)
      t.is(await read(isPast, { offset, follow: true }), 'one\ntwo\nthree\n'.slice(offset))
    t.is(await read(isPast, { marks: true }), stored)
  }
  rmSync(file)
  await t.throwsAsync(read(true, {}), { message: /was deleted to make room for newer logs\. Raise/ })
})

test('the last lines of a log are read from their offset, also across chunks, marks and segments', async (t) => {
  const file = join(await writeSet(await scratch(t), { log: '' }), 'log')
  const writer = await LogWriter.open(file)
  const lines = ['one\n', `${'x'.repeat(200_000)}\n`, '\n', 'Zürich\n', 'five\n', 'six\n']
  for (const [at, line] of lines.entries()) {
    await writer.append(at % 2 === 0 ? Buffer.from(line) : markAsStderr(Buffer.from(line)))
    if (at === 3) await writer.skip(0)
  }
  await writer.append(Buffer.from('50%'))
  const found = { view: { job: 'j-1', phase: 'running' }, record: { hasLogMarks: true } } as unknown as FoundJob
  const files = { log: () => new LiveLog(file), logFile: () => file }
  for (let tail = 0; tail <= lines.length + 1; tail++) {
    const skipped = Math.max(0, lines.length - tail)
    const chunks = await Array.fromAsync(readLog(found, files, { tail }))
    t.is(chunks[0]?.offset, Buffer.byteLength(lines.slice(0, skipped).join('')))
    t.true(String(Buffer.concat(chunks.map(({ bytes }) => bytes))) === `${lines.slice(skipped).join('')}50%`, `${tail}`)
  }
  const noLog = { log: () => new LiveLog(`${file}-none`), logFile: () => `${file}-none` }
  t.deepEqual(await Array.fromAsync(readLog(found, noLog, { tail: 1 })), [{ offset: 0, bytes: Buffer.alloc(0) }])
})

test('a reader that is behind gets large chunks', async (t) => {
  const file = join(await writeSet(await scratch(t), { log: 'x'.repeat(2 ** 21) }), 'log')
  const found = { view: { job: 'j-1', phase: 'running' } } as unknown as FoundJob
  const chunks = await Array.fromAsync(readLog(found, { log: () => new LiveLog(file), logFile: () => file }, {}))
  t.is(Buffer.concat(chunks.map(({ bytes }) => bytes)).length, 2 ** 21)
  t.is(chunks.length, 5)
})

test('what may be the start of a mark is held back only while the log can grow', async (t) => {
  const file = join(await writeSet(await scratch(t), { log: 'one\x1b' }), 'log')
  const files = { log: () => new LiveLog(file), logFile: () => file }
  for (const [phase, expected] of Object.entries({ running: 'one', ended: 'one\x1b' })) {
    const found = { view: { job: 'j-1', phase }, record: { hasLogMarks: true } } as unknown as FoundJob
    t.is(Buffer.concat(await Array.fromAsync(readLog(found, files, {}), ({ bytes }) => bytes)).toString(), expected)
  }
})

test('offsets without marks stay valid when the middle of a log is dropped', async (t) => {
  const file = join(await writeSet(await scratch(t), { log: '' }), 'log')
  const writer = await LogWriter.open(file)
  const marked = markAsStderr(Buffer.alloc(2 ** 20, 'x'))
  // Each chunk ends inside a mark.
  const chunk = Buffer.concat([marked.subarray(-4), marked.subarray(0, -4)])
  await writer.append(marked.subarray(0, -4))
  for (let mib = 1; mib < 140; mib++) await writer.append(chunk)
  await writer.append(Buffer.from(`${String(marked.subarray(-4))}last`))
  const found = { view: { job: 'j-1', phase: 'ended' }, record: { hasLogMarks: true } } as unknown as FoundJob
  const files = { log: () => new LiveLog(file), logFile: () => file }
  const read = async (offset: number) => await Array.fromAsync(readLog(found, files, { offset }), ({ bytes }) => bytes)
  t.is((await read(140 << 20)).join(''), 'last')
  const [gap, ...rest] = await read(30 << 20)
  const keptBytes = rest.reduce((sum, { length }) => sum + length, 0)
  t.is(String(gap), gapLine(30 << 20, (140 << 20) + 4 - keptBytes))
  t.true(keptBytes > 48 << 20 && keptBytes < 65 << 20)
})
