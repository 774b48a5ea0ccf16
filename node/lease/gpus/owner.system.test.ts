import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import test from 'ava'
import { hasPrivilege } from '../../machine/privileged/capabilities.ts'
import { Cgroups } from '../../machine/privileged/cgroup.ts'
import { spawnClosed } from '../../machine/privileged/sandbox/spawn-closed.ts'
import { whoRuns } from './owner.ts'

const onRoot = hasPrivilege() ? test : test.skip

onRoot('[needs root] a process in the cgroup of a job is of that job, and of no job for another node', async (t) => {
  const cgroups = new Cgroups()
  const path = `swarm-t${process.pid}/0123456789`
  cgroups.create(path, { memoryMib: 64, cpus: 1, pids: 8, shmMib: 1, tmpMib: 1 }, [])
  t.teardown(async () => await cgroups.destroy(path))
  const program = spawn('sleep', ['600'])
  t.teardown(() => program.kill('SIGKILL'))
  for (const file of cgroups.procsFiles(path)) writeFileSync(file, String(program.pid))
  t.is(whoRuns(`t${process.pid}`, program.pid ?? 0), 'job')
  t.is(whoRuns('0a1b2c3d', program.pid ?? 0), 'owner')
})

const onLinux = process.platform === 'linux' ? test : test.skip

onLinux('[needs Linux] without a cgroup, the descendants of a sandbox are of a job', async (t) => {
  const sandbox = spawnClosed('/bin/sh', ['-c', "/bin/sh -c 'echo $$; read _'; true"], ['pipe', 'pipe', 'ignore'])
  t.teardown(() => void sandbox.stdin?.end())
  const pid = Number(String(await once(sandbox.stdout!, 'data')))
  t.is(whoRuns('0a1b2c3d', pid), 'job')
  t.is(whoRuns('0a1b2c3d', process.pid), 'owner')
})
