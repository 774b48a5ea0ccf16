import { appendFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import test from 'ava'
import { missingLines } from './log-continuation.ts'
import { markAsStderr } from './log-marks.ts'

const line = (rank: number, text: string): string => `(rank ${rank}, ip=100.64.0.${rank + 1}) ${text}\n`

test('the log of a new lead adds each missing line once, however it is ordered, cut or repeated', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-log-'))
  t.teardown(async () => await rm(dir, { recursive: true }))
  const file = join(dir, 'log')
  const earlier = line(1, 'of another attempt')
  const known = earlier + line(0, 'lost') + line(1, 'same') + line(2, 'a')
  await writeFile(file, known)
  const warning = markAsStderr(Buffer.from(line(1, 'é'))).toString()
  const merged = Buffer.from(line(2, 'a') + warning + line(1, 'same') + line(1, 'same'))
  const byBytes = (): Readable => Readable.from([...merged].map((byte) => Buffer.of(byte)))
  for (const _ of [1, 2]) {
    for await (const piece of missingLines(file, earlier.length, byBytes)) await appendFile(file, piece)
    t.is(await readFile(file, 'utf8'), known + warning + line(1, 'same'))
  }
})
