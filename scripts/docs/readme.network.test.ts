/** Runs the simulator with the command of the README, but with two runs instead of four. */
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'
import { ROOT } from '../root.ts'
import { commandsOf, readmeBlock } from './readme.ts'

test("the README's command for the simulator runs a scenario and writes a report", async (t) => {
  t.timeout(300_000)
  const [written = ''] = commandsOf(readmeBlock(/swarm-testnet sim run/))
  const command = written.replace('--seeds 0..3', '--seeds 0..1')
  t.not(command, written)
  const cwd = mkdtempSync(join(tmpdir(), 'swarm-readme-'))
  t.teardown(() => rmSync(cwd, { recursive: true }))
  for (const name of ['scripts', 'testnet']) symlinkSync(join(ROOT, name), join(cwd, name))
  const out = / --out (\S+)/.exec(command)?.[1] ?? 'no --out'
  await promisify(execFile)('sh', ['-c', command], { cwd })
  t.regex(readFileSync(join(cwd, out, 'report.html'), 'utf8'), /<svg/)
  const { runs } = JSON.parse(readFileSync(join(cwd, out, 'manifest.json'), 'utf8')) as { runs: unknown[] }
  t.is(runs.length, 2)
})
