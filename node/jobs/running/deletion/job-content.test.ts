import { mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { namesOf } from '../../../machine/privileged/names.ts'
import { spareName, Traces } from '../../../machine/privileged/process/traces.ts'
import { trashOf } from '../../../machine/privileged/teardown.ts'
import { confirmOnDisk, hasSandboxFiles } from './job-content.ts'

test('no deletion is confirmed while a sandbox without root has files of the job', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-deletion-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const inUserns = 'a'.repeat(10)
  const inProcess = 'b'.repeat(10)
  const gone = 'c'.repeat(10)
  const userns = join(dir, 'host', 'userns')
  mkdirSync(namesOf('owner', inUserns, userns).folder, { recursive: true })
  const traces = new Traces(join(dir, 'host', 'process'))
  traces.write(inProcess, { root: traces.rootOf(inProcess) })
  renameSync(traces.folderOf(inProcess), traces.folderOf(spareName()))
  t.deepEqual(await Promise.all([inUserns, inProcess, gone].map((name) => hasSandboxFiles(dir, name))), [
    true,
    true,
    false
  ])

  await t.notThrowsAsync(confirmOnDisk(dir))
  mkdirSync(join(trashOf(userns), 'large'), { recursive: true })
  await t.throwsAsync(confirmOnDisk(dir), { message: /still being removed/ })
})
