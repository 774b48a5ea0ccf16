import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { startInBackground } from './background.ts'

test('a start that fails shows its own lines of the log, and none of earlier runs', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-background-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  writeFileSync(join(dir, 'node.log'), 'earlier … run\n')
  const program = ['sh', '-c', 'echo broken; exit 120']
  await t.throwsAsync(startInBackground(dir, [], process.env, program), { message: /its log:\n {2}broken$/ })
})
