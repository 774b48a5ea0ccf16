import { mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { hasPrivilege } from './capabilities.ts'
import { Cgroups } from './cgroup.ts'
import { detectLayout } from './host/cgroup-layout.ts'

const cpu = hasPrivilege() ? detectLayout().controllers.cpu : undefined
const onV1 = cpu?.version === 1 ? test : test.skip

onV1('[needs root, cgroup v1] a job may ask for more CPUs than the container of its node has', (t) => {
  const mount = join(cpu?.mount ?? '', `container-${process.pid}`)
  mkdirSync(mount)
  t.teardown(() => rmdirSync(mount))
  writeFileSync(join(mount, 'cpu.cfs_quota_us'), '50000')
  const cgroups = new Cgroups({ controllers: { cpu: { version: 1, mount } } })
  const quotaFor = (cpus: number): string => {
    const path = `swarm-test/${cpus}`
    t.teardown(async () => await cgroups.destroy(path))
    cgroups.create(path, { memoryMib: 64, cpus, pids: 8, shmMib: 1, tmpMib: 1 }, [])
    return readFileSync(join(mount, path, 'cpu.cfs_quota_us'), 'utf8').trim()
  }
  t.deepEqual([0.25, 2].map(quotaFor), ['25000', '-1'])
})
