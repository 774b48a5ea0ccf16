import test from 'ava'
import { type Allocation, allocationProblems, readAllocation } from './allocation.ts'

const GIB = 2 ** 30
const V2 = '30 24 0:26 / /cg rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n'

/** On a machine with 64 cores and 256 GiB. */
function allocationWith(mounts: string, own: string, more: Record<string, string>): Allocation {
  const files: Record<string, string> = {
    '/proc/self/mountinfo': mounts,
    '/proc/self/cgroup': own,
    '/proc/self/status': 'Cpus_allowed_list:\t0-127\n',
    '/sys/devices/system/cpu/online': '0-63\n',
    ...more
  }
  return readAllocation((file) => files[file] ?? '', 256 * GIB)
}

test('without limits, the whole machine counts', (t) => {
  const found = allocationWith(V2, '0::/\n', { '/cg/cpu.max': 'max 100000\n', '/cg/memory.max': 'max\n' })
  t.deepEqual(found, { cores: 64, memoryMib: 262_144, pids: Infinity })
  t.deepEqual(allocationProblems(found), [])
})

test('affinity and the lowest limits of all ancestors count, as under Slurm', (t) => {
  const found = allocationWith(V2, '0::/job_7/step_0/task_0\n', {
    '/proc/self/status': 'Cpus_allowed_list:\t4-5,36\n',
    '/cg/job_7/cpu.max': '800000 100000\n',
    '/cg/job_7/memory.max': `${4 * GIB}\n`,
    '/cg/job_7/step_0/memory.max': `${8 * GIB}\n`,
    '/cg/job_7/step_0/task_0/memory.max': 'max\n',
    '/cg/job_7/step_0/pids.max': '2000\n'
  })
  t.deepEqual(found, { cores: 3, memoryMib: 4096, pids: 2000 })
})

test('a pod on version 1 has a fraction of a CPU, and is told what that means', (t) => {
  const names = ['cpu,cpuacct', 'memory', 'pids']
  const found = allocationWith(
    names.map((name) => `9 8 0:3 /pods/a\\134x2db /cg/${name} ro - cgroup cgroup rw,${name}\n`).join(''),
    names.map((name) => `1:${name}:/pods/a\\x2db\n`).join(''),
    {
      '/cg/cpu,cpuacct/cpu.cfs_quota_us': '25000\n',
      '/cg/cpu,cpuacct/cpu.cfs_period_us': '50000\n',
      '/cg/memory/memory.limit_in_bytes': '9223372036854771712\n',
      '/cg/memory/memory.stat': `rss 1\nhierarchical_memory_limit ${GIB}\n`,
      '/cg/pids/pids.max': '100\n'
    }
  )
  t.deepEqual(found, { cores: 0.5, memoryMib: 1024, pids: 100 })
  t.regex(allocationProblems(found).join('\n'), /--cpus 0\.5 or less\n.*100 processes/)
})

test('a low ulimit -u is reported', (t) => {
  const found = allocationWith(V2, '0::/\n', { '/proc/self/limits': 'Max processes    64    4096    processes\n' })
  t.regex(allocationProblems(found).join(), /limited to 64 processes.*ulimit -u/)
})
