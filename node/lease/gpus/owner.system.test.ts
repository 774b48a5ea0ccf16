import { spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import test from 'ava'
import { Cgroups } from '../../machine/privileged/cgroup.ts'
import { whoRuns } from './owner.ts'

const onRoot = process.getuid?.() === 0 ? test : test.skip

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
