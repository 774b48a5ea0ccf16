import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { watchFile } from '../../core/disk/watch-file.ts'
import { withoutMarks } from '../../files/logs/log-marks.ts'
import { copyStderr } from './stderr-copy.ts'

test('a line of stderr that is written in parts stays whole in the log, and a last one needs no line break', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-stderr-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const stderr = join(folder, 'stderr')
  const log = join(folder, 'log')
  const logged = (): string => withoutMarks(readFileSync(log, 'utf8'))
  writeFileSync(log, '')
  writeFileSync(stderr, 'first\nwarning')
  const copied = Promise.withResolvers<void>()
  t.teardown(watchFile(log, () => void (logged() !== '' && copied.resolve())))
  const end = copyStderr(stderr, log)
  await copied.promise
  appendFileSync(log, 'stdout\n')
  appendFileSync(stderr, ' 2\nlast')
  await end()
  t.is(logged(), 'first\nstdout\nwarning 2\nlast')
})
