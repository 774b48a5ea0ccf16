import { appendFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import test from 'ava'
import { markAsStderr, StreamSplitter, MissingLines } from './log-marks.ts'
import { gapLine } from '../../core/text/log-gap.ts'

test('both streams keep their bytes, wherever the log is cut', (t) => {
  const out = ['{"a":', '\x1b[1m\xff\x1b', '\x1b_swarm:3\n\x1b_swa']
  const err = ['warning\n\x1b', '\r50%', '']
  const bytesOf = (text = ''): Buffer => Buffer.from(text, 'latin1')
  const log = Buffer.concat(out.flatMap((text, at) => [markAsStderr(bytesOf(err[at])), bytesOf(text)]))
  for (let size = 1; size <= log.length; size++) {
    const got = { out: '', err: '' }
    const splitter = new StreamSplitter((bytes, isStderr) => {
      got[isStderr ? 'err' : 'out'] += bytes.toString('latin1')
    })
    for (let at = 0; at < log.length; at += size) splitter.write(log.subarray(at, at + size))
    splitter.end()
    t.deepEqual(got, { out: out.join(''), err: err.join('') }, `pieces of ${size} bytes`)
  }
})

const line = (rank: number, text: string): string => `(rank ${rank}, ip=100.64.0.${rank + 1}) ${text}\n`

test('the log of a new lead adds each missing line once, however it is ordered, cut or repeated', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-log-'))
  t.teardown(async () => await rm(dir, { recursive: true }))
  const file = join(dir, 'log')
  const earlier = line(1, 'of another attempt')
  const known = earlier + line(0, 'lost') + line(1, 'same') + line(2, 'a') + line(1, 'sa').trimEnd()
  await writeFile(file, known)
  const warning = markAsStderr(Buffer.from(line(1, 'é'))).toString()
  const merged = Buffer.from(line(2, 'a') + warning + line(1, 'same') + line(1, 'same'))
  for (const _ of [1, 2]) {
    const lines = await MissingLines.after(Readable.from([(await readFile(file)).subarray(earlier.length)]))
    for (const byte of merged) await appendFile(file, lines.take(Buffer.of(byte)))
    t.is(await readFile(file, 'utf8'), `${known} [cut off: the lead was lost]\n${warning}${line(1, 'same')}`)
  }
})

test("after a gap in a new lead's log, no new line is taken for a known one", async (t) => {
  const lines = await MissingLines.after(Readable.from([Buffer.from(line(1, 'old').repeat(9))]))
  const chunks = [gapLine(0, 900), line(1, 'new')]
  t.deepEqual(
    chunks.map((chunk) => String(lines.take(Buffer.from(chunk)))),
    chunks
  )
  t.is(lines.offset, 900 + line(1, 'new').length)
})
