import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { mentionsRay, needsRayAtOnce } from './ray-hints.ts'

async function guess(t: ExecutionContext, command: string, files: Record<string, string>, more = {}): Promise<boolean> {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-ray-hints-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, path)), { recursive: true })
    writeFileSync(join(dir, path), text)
  }
  return await mentionsRay({ command: command.split(' '), env: {}, source: { dir }, ...more })
}

test('a program that only lies beside one with Ray is not expected to use it', async (t) => {
  const files = { 'a.py': 'import array, b', 'b.py': 'import a', 'other.py': 'import ray' }
  t.false(await guess(t, 'python a.py', files))
  t.false(await guess(t, 'python missing.py', files))
})

test('Ray is found in the scripts and modules that the command leads to', async (t) => {
  const files = {
    'run.sh': 'python tools/main.py',
    'tools/main.py': 'from lib.work import go',
    'lib/work.py': 'import ray',
    'job.py': 'subprocess.run(["ray", "status"])'
  }
  for (const command of ['sh run.sh', 'python -m lib.work', 'serve run lib.work:app', 'python job.py'])
    t.true(await guess(t, command, files), command)
})

test('Ray is found in the command, the variables and the packages', async (t) => {
  t.true(await guess(t, 'ray status', {}))
  t.true(await guess(t, 'make', {}, { env: { RAY_DEDUP_LOGS: '1' } }))
  t.true(await guess(t, 'make', {}, { requirementsText: 'ray[tune]' }))
  t.false(await guess(t, 'make', {}, { requirementsText: 'xarray' }))
})

test("on several providers, only ranks of the job's Python begin without Ray", (t) => {
  const ranks = { nodes: 2, perNode: true }
  for (const program of ['java', './client', 'bash', '/usr/bin/python3']) {
    t.true(needsRayAtOnce([program], ranks))
    t.false(needsRayAtOnce([program], { nodes: 1 }))
  }
  t.true(needsRayAtOnce(['python'], { nodes: 2 }))
  t.false(needsRayAtOnce(['torchrun'], ranks))
})
