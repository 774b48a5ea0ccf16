import fs from 'node:fs'
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import type { ExecutionContext } from 'ava'
import { EventLog, type LogEvent } from './events.ts'

const clock = { monoMs: () => 5, wallMs: () => 1000 }

async function log(t: ExecutionContext, options: { maxBytes?: number; keep?: number; ring?: number } = {}) {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-events-'))
  t.teardown(() => rm(dir, { recursive: true, force: true }))
  const events = new EventLog({ file: join(dir, 'events.ndjson'), node: 'me', clock, ...options })
  t.teardown(() => events.close())
  return { dir, events }
}

test('each event is one line with time stamps and node, and without the bytes of arrays', async (t) => {
  const { dir, events } = await log(t)
  events.emit({ event: 'lease:granted', job: 'j-1', epoch: 3, key: new Uint8Array(32) })
  events.flush()
  t.is(
    await readFile(join(dir, 'events.ndjson'), 'utf8'),
    '{"t":1000,"mono":5,"node":"me","event":"lease:granted","job":"j-1","epoch":3,"key":"<32 bytes>"}\n'
  )
})

test("files rotate and a job's history is read across them", async (t) => {
  const { dir, events } = await log(t, { maxBytes: 700, keep: 3 })
  for (let i = 0; i < 30; i++) {
    events.emit({ event: 'a:b', job: i % 2 === 0 ? 'j-even' : 'j-odd', i })
    events.flush()
  }
  t.deepEqual((await readdir(dir)).sort(), ['events.ndjson', 'events.ndjson.1', 'events.ndjson.2'])
  const even = await events.history('j-even')
  t.deepEqual(
    even.map(({ i }) => i),
    Array.from({ length: 15 }, (_, i) => i * 2).slice(-even.length)
  )
  t.true(even.length > 8)
})

test.serial('older files stay while the disk has no room for a new one', async (t) => {
  const { events } = await log(t, { maxBytes: 10, keep: 3 })
  const write = (i: number): void => {
    events.emit({ event: 'a:b', job: 'j-1', i })
    events.flush()
  }
  for (const i of [0, 1]) write(i)
  const { openSync } = fs
  fs.openSync = () => {
    throw new Error('ENOSPC: no space left on device, open')
  }
  syncBuiltinESMExports()
  try {
    for (const i of [2, 3, 4]) write(i)
  } finally {
    fs.openSync = openSync
    syncBuiltinESMExports()
  }
  write(5)
  t.deepEqual(
    (await events.history('j-1')).map(({ i }) => i),
    [0, 1, 2, 3, 4, 5]
  )
})

test('a stream yields recent events, then new ones, until its signal aborts', async (t) => {
  const { events } = await log(t)
  events.emit({ event: 'a:1', job: 'j-1' })
  events.emit({ event: 'a:other', job: 'j-2' })
  const stop = new AbortController()
  const seen: string[] = []
  const reading = (async () => {
    for await (const { event } of events.stream({ job: 'j-1', sinceAt: 0 }, stop.signal)) {
      seen.push(event)
      if (event === 'a:3') stop.abort()
    }
  })()
  events.emit({ event: 'a:2', job: 'j-1' })
  events.emit({ event: 'a:3', job: 'j-1' })
  await reading
  t.deepEqual(seen, ['a:1', 'a:2', 'a:3'])
})

test('a stream ends when the log is closed', async (t) => {
  const { events } = await log(t)
  const reading = (async () => {
    for await (const event of events.stream()) t.log(event)
  })()
  events.close()
  await t.notThrowsAsync(reading)
})

test('the newest events stay in memory', async (t) => {
  const { events } = await log(t, { ring: 10 })
  for (let i = 0; i < 50; i++) events.emit({ event: 'a:b', i })
  const recent: LogEvent[] = events.recent()
  t.true(recent.length >= 10 && recent.length <= 20)
  t.is(recent.at(-1)!.i, 49)
})

test('a log that cannot be written reports it once and goes on', async (t) => {
  const failures: string[] = []
  const events = new EventLog({
    file: '/dev/null/events.ndjson',
    node: 'me',
    clock,
    onFailure: (message) => failures.push(message)
  })
  events.emit({ event: 'a:b' })
  events.flush()
  events.emit({ event: 'a:c' })
  events.flush()
  t.is(failures.length, 1)
  t.regex(failures[0]!, /\/dev\/null\/events\.ndjson cannot be written/)
  t.is(events.recent().length, 2)
})

test('what a full disk does not take is written in its order once there is room, and a gap is named', async (t) => {
  const { dir, events } = await log(t)
  events.close()
  const file = join(dir, 'events.ndjson')
  await rm(file)
  // A folder in the place of the file plays the full disk.
  await mkdir(file)
  const full = new EventLog({ file, node: 'me', clock })
  t.teardown(() => full.close())
  for (let i = 0; i < 2100; i++) {
    full.emit({ event: 'a:b', i })
    full.flush()
  }
  await rm(file, { recursive: true })
  full.flush()
  full.emit({ event: 'a:later' })
  full.flush()
  const lines = (await readFile(file, 'utf8'))
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as LogEvent)
  t.deepEqual(
    lines.slice(0, 2048).map(({ i }) => i),
    Array.from({ length: 2048 }, (_, i) => i)
  )
  t.deepEqual(
    lines.slice(2048).map(({ event, lines: count }) => [event, count]),
    [
      ['events:lost', 52],
      ['a:later', undefined]
    ]
  )
})

test('a line that a crash or a full disk left incomplete is removed, and the others stay', async (t) => {
  const { dir, events } = await log(t)
  events.close()
  const file = join(dir, 'events.ndjson')
  for (const [before, kept] of [
    ['{"event":"a"}\n{"ev', ['a']],
    ['{"event":"a"}\n', ['a']],
    ['{"ev', []]
  ] as const) {
    await writeFile(file, before)
    const again = new EventLog({ file, node: 'me', clock })
    again.emit({ event: 'b' })
    again.close()
    const lines = (await readFile(file, 'utf8')).trimEnd().split('\n')
    t.deepEqual(
      lines.map((line) => (JSON.parse(line) as { event: string }).event),
      [...kept, 'b']
    )
  }
})
