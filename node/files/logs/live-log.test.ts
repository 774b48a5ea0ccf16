import { appendFile, mkdtemp, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import test from 'ava'
import { LiveLog } from './live-log.ts'
import { gapLine, LogCursor } from '../../core/text/log-gap.ts'
import { finalLog, openFinalLog } from './sparse-log.ts'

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

test('a long log and its final copy have the same offsets', async (t) => {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-live-log-'))
  t.teardown(() => rm(folder, { recursive: true }))
  const file = join(folder, 'log')
  await writeFile(file, 'first')
  await truncate(file, 2 ** 40 - 4)
  await appendFile(file, 'last')
  for (const log of [new LiveLog(file, true), new LiveLog(await finalLog(file), true, openFinalLog)]) {
    const read = async (offset: number): Promise<string> => {
      let text = ''
      for await (const chunk of log.read(offset)) if (chunk.at(0) || chunk.at(-1)) text += String(chunk)
      return text.replaceAll('\0', '')
    }
    const tail = 2 ** 40 - (48 << 20)
    t.is(await read(0), `first${gapLine(16 << 20, tail)}last`)
    t.is(await read(2 ** 35), `${gapLine(2 ** 35, tail)}last`)
    t.is(await read(2 ** 40 - 2), 'st')
  }
})

test('a client counts a gap once, wherever the response is split, and ignores a quoted gap line', (t) => {
  const quoted = gapLine(7, 99)
  const bytes = Buffer.from(`é${gapLine(2, 5000)}x${gapLine(5001, 5002)}${quoted}`)
  for (let size = 1; size <= bytes.length; size++) {
    const cursor = new LogCursor()
    for (let at = 0; at < bytes.length; at += size) cursor.advance(bytes.subarray(at, at + size))
    t.like(cursor, { offset: 5002 + quoted.length, hasGap: true })
  }
})
