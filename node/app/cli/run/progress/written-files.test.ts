import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { JobResult } from '../../../../jobs/job.ts'
import { writtenLines } from './written-files.ts'

function resultWith(t: ExecutionContext, paths: readonly string[]): { folder: string; result: JobResult } {
  const output = mkdtempSync(join(tmpdir(), 'swarm-written-'))
  t.teardown(() => rmSync(output, { recursive: true }))
  const folder = join(output, 'anna')
  mkdirSync(folder)
  for (const path of paths) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), '')
  }
  const providers = [{ peer: 'a', name: 'anna', folder, reason: '', sizeBytes: 2000, missing: false }]
  return { folder, result: { job: 'j-1', output, log: join(output, 'log.txt'), providers } as JobResult }
}

test('files are grouped by directory, fit the terminal, and cannot control it', async (t) => {
  const events = Array.from({ length: 9 }, (_, at) => `logs/run/events.out.tfevents.${at}`)
  const others = ['m', 'n', 'o', 'p'].map((name) => `${name}/x`)
  const { folder, result } = resultWith(t, ['model.pt', 'a\u001b[2J.txt', 'ckpt/last.pt', ...events, ...others])
  symlinkSync('..', join(folder, 'up'))
  t.deepEqual(await writtenLines(result, 80), [
    `wrote 17 files (2.0 kB) to ${folder}`,
    '  a.txt, model.pt, up',
    '  ckpt/last.pt',
    '  logs/: run/events.out.tfevents.0, run/events.out.tfevents.1 and 7 more',
    '  m/x',
    '  n/x',
    '  and 2 more directories'
  ])
})

test('a result without files names the log, and one that was moved names its directory', async (t) => {
  const { folder, result } = resultWith(t, [])
  t.deepEqual(await writtenLines(result, 80), [`no files were returned; the log is in ${result.log}`])
  rmSync(folder, { recursive: true })
  t.deepEqual(await writtenLines(result, 80), ['result:', `  ${folder}  2.0 kB`, `  ${result.log}`])
})
