import { appendFile, mkdtemp, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import test from 'ava'
import { LiveLog } from './live-log.ts'

const LINES = 200

test('a reader gets all lines of a busy program, in far fewer pieces than lines', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-live-log-'))
  t.teardown(() => rm(folder, { recursive: true }))
  const file = join(folder, 'log')
  await writeFile(file, '')
  const log = new LiveLog(file)
  const pieces: string[] = []
  const beganMs = performance.now()
  const reading = (async () => {
    for await (const piece of log.read(0, new AbortController().signal)) {
      pieces.push(piece.toString())
      // A reader that passes pieces on takes longer than the program for its next line.
      await setTimeout(2)
    }
  })()
  const lines = Array.from({ length: LINES }, (_, line) => `line ${line}\n`)
  for (const line of lines) {
    await appendFile(file, line)
    // Lets the reader run.
    await new Promise(setImmediate)
  }
  log.complete()
  await reading
  t.is(pieces.join(''), lines.join(''))
  t.true(pieces.length <= 3 + (performance.now() - beganMs) / 100, `${pieces.length} pieces`)
})

test('a log that is longer than allowed is read up to the limit', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-live-log-'))
  t.teardown(() => rm(folder, { recursive: true }))
  const file = join(folder, 'log')
  await writeFile(file, 'line\n')
  await truncate(file, 2 ** 40)
  let bytes = 0
  for await (const piece of new LiveLog(file, false, 100_000).read(0, new AbortController().signal))
    bytes += piece.length
  t.is(bytes, 100_000)
})
