import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { Cgroups, ownCgroups } from './cgroup.ts'
import { DELEGATED } from './cgroup-delegation.ts'
import { jobMemory } from './eviction.ts'
import { type CgroupLayout, detectLayout, memoryVersion } from './host/cgroup-layout.ts'
import { readUsage } from './usage.ts'

const LIMITS = { memoryMib: 512, cpus: 1.5, pids: 100, shmMib: 1, tmpMib: 1 }

function folder(t: { teardown: (fn: () => void) => void }): string {
  const path = mkdtempSync(join(tmpdir(), 'swarm-cgroup-'))
  t.teardown(() => rmSync(path, { recursive: true }))
  return path
}

test('each limit is set in the hierarchy that has its controller: pure v2', (t) => {
  const root = folder(t)
  writeFileSync(join(root, 'cgroup.controllers'), 'cpuset cpu io memory hugetlb pids\n')
  const layout = detectLayout(`proc /proc proc rw 0 0\ncgroup2 ${root} cgroup2 rw,nosuid 0 0\n`)
  t.is(memoryVersion(layout), 'v2')
  t.deepEqual(Object.keys(layout.controllers).sort(), ['cpu', 'memory', 'pids'])
  new Cgroups(layout).create('swarm-a/0123456789', LIMITS, ['c 195:0'])
  const read = (file: string): string => readFileSync(join(root, file), 'utf8')
  t.is(read('cgroup.subtree_control'), '+memory +pids +cpu')
  t.is(read('swarm-a/cgroup.subtree_control'), '+memory +pids +cpu')
  t.is(read('swarm-a/0123456789/memory.max'), String(512 * 1024 * 1024))
  t.is(read('swarm-a/0123456789/cpu.max'), '150000 100000')
  t.is(read('swarm-a/0123456789/pids.max'), '100')
})

test('packed jobs share their unit by weight, and are found after a restart', (t) => {
  const root = folder(t)
  writeFileSync(join(root, 'cgroup.controllers'), 'cpu memory pids\n')
  const layout = detectLayout(`cgroup2 ${root} cgroup2 rw 0 0`)
  for (const cpus of [1, 3])
    new Cgroups(layout).create(`swarm-a/x${cpus}`, { ...LIMITS, cpus: 4, slot: { cpus, threads: cpus } }, [])
  const read = (file: string): string => readFileSync(join(root, 'swarm-a/packed', file), 'utf8')
  for (const parent of ['../..', '..', '.']) t.is(read(`${parent}/cgroup.subtree_control`), '+memory +pids +cpu')
  for (const group of ['.', 'x1']) t.is(read(`${group}/cpu.max`), '400000 100000')
  t.is(Number(read('x3/cpu.weight')) / Number(read('x1/cpu.weight')), 3)
  const restarted = new Cgroups(layout)
  t.true(restarted.jobs('a').includes('x1'))
  t.is(restarted.visibleFolders('swarm-a/x1')[0]?.hostDir, join(root, 'swarm-a/packed/x1'))
  writeFileSync(join(root, 'swarm-a/packed/x1/memory.stat'), 'anon 2097152\nfile 9999999\nshmem 1048576\nanon_thp 5\n')
  t.is(jobMemory(restarted).usedMib('swarm-a/x1'), 3)
})

test('each limit is set in the hierarchy that has its controller: v1 with and without v2', (t) => {
  const root = folder(t)
  for (const name of ['unified', 'memory', 'cpu,cpuacct', 'pids', 'devices']) mkdirSync(join(root, name))
  writeFileSync(join(root, 'unified/cgroup.controllers'), 'hugetlb\n')
  const v1 = ['memory', 'cpu,cpuacct', 'pids', 'devices'].map((name) => `cgroup ${root}/${name} cgroup rw,${name} 0 0`)
  const layout = detectLayout([...v1, `cgroup2 ${root}/unified cgroup2 rw 0 0`].join('\n'))
  t.is(memoryVersion(layout), 'v1')
  t.is(layout.unified, `${root}/unified`)
  t.deepEqual(layout.controllers.cpu, { version: 1, mount: `${root}/cpu,cpuacct` })
  t.is(memoryVersion(detectLayout(v1.join('\n'))), 'v1')
  t.is(memoryVersion(detectLayout('')), 'none')
  new Cgroups(layout).create('swarm-a/0123456789', LIMITS, ['c 195:0'])
  t.is(readFileSync(join(root, 'cpu,cpuacct/swarm-a/0123456789/cpu.cfs_quota_us'), 'utf8'), '150000')
  t.is(readFileSync(join(root, 'devices/swarm-a/0123456789/devices.allow'), 'utf8'), 'c 195:0 rw')
})

test('Java needs to see a cpuset in v1. It has all cores, and processes do not join it', (t) => {
  const root = folder(t)
  for (const name of ['memory', 'cpuset']) mkdirSync(join(root, name))
  writeFileSync(join(root, 'cpuset/cpuset.cpus'), '0-7\n')
  writeFileSync(join(root, 'cpuset/cpuset.mems'), '0\n')
  const mounts = ['memory', 'cpuset'].map((name) => `cgroup ${root}/${name} cgroup rw,${name} 0 0`)
  const cgroups = new Cgroups(detectLayout(mounts.join('\n')))
  cgroups.create('swarm-a/x', LIMITS, [])
  for (const path of ['swarm-a', 'swarm-a/x'])
    t.is(readFileSync(join(root, 'cpuset', path, 'cpuset.cpus'), 'utf8'), '0-7')
  t.deepEqual(cgroups.visibleFolders('swarm-a/x')[1], {
    hostDir: `${root}/cpuset/swarm-a/x`,
    inside: '/sys/fs/cgroup/cpuset'
  })
  for (const name of ['memory', 'cpuset']) writeFileSync(join(root, name, 'swarm-a/x/cgroup.procs'), '')
  t.deepEqual(cgroups.procsFiles('swarm-a/x'), [`${root}/memory/swarm-a/x/cgroup.procs`])
})

test('OOM kills are read from the files of both cgroup versions', (t) => {
  const root = folder(t)
  mkdirSync(join(root, 'swarm-a/x'), { recursive: true })
  writeFileSync(join(root, 'swarm-a/x/memory.oom_control'), 'oom_kill_disable 0\nunder_oom 0\noom_kill 3\n')
  writeFileSync(join(root, 'swarm-a/x/memory.events'), 'low 0\noom 5\noom_kill 4\noom_group_kill 0\n')
  t.is(new Cgroups({ controllers: { memory: { version: 1, mount: root } } }).oomKills('swarm-a/x'), 3)
  t.is(new Cgroups({ controllers: { memory: { version: 2, mount: root } } }).oomKills('swarm-a/x'), 4)
  t.is(new Cgroups({ controllers: {} }).oomKills('swarm-a/x'), 0)
})

test('time on the cores and memory are read from the files of both cgroup versions', (t) => {
  const root = folder(t)
  mkdirSync(join(root, 'swarm-a/x'), { recursive: true })
  const write = (name: string, text: string) => writeFileSync(join(root, 'swarm-a/x', name), text)
  write('cpu.stat', 'usage_usec 1500000\nuser_usec 1\n')
  write('memory.current', `${300 * 2 ** 20}\n`)
  write('memory.stat', `inactive_file ${100 * 2 ** 20}\ntotal_inactive_file ${50 * 2 ** 20}\n`)
  write('cpuacct.usage', '2500000000\n')
  write('memory.usage_in_bytes', `${400 * 2 ** 20}\n`)
  const of = (version: 1 | 2) => ({ version, mount: root })
  const read = (layout: CgroupLayout) => readUsage(layout, 'swarm-a/x')
  t.deepEqual(read({ unified: root, controllers: { memory: of(2) } }), { cpuMs: 1500, memoryMib: 200 })
  const apart = { version: 1, mount: join(root, 'apart') } as const
  t.deepEqual(read({ controllers: { cpu: apart, cpuacct: of(1), memory: of(1) } }), { cpuMs: 2500, memoryMib: 350 })
  t.deepEqual(read({ controllers: {} }), {})
  t.deepEqual(readUsage({ unified: root, controllers: { memory: of(2) } }, 'swarm-a/gone'), {})
})

test('a job sees its own limits where programs look for them', (t) => {
  const inside = (mounts: string) => new Cgroups(detectLayout(mounts)).visibleFolders('swarm-a/x')
  const v1 = ['memory /m', 'cpu,cpuacct /c', 'devices /d'].map((line) => {
    const [names, mount] = line.split(' ')
    return `cgroup ${mount} cgroup rw,${names} 0 0`
  })
  t.deepEqual(inside(v1.join('\n')), [
    { hostDir: '/m/swarm-a/x', inside: '/sys/fs/cgroup/memory' },
    { hostDir: '/c/swarm-a/x', inside: '/sys/fs/cgroup/cpu' },
    { hostDir: '/c/swarm-a/x', inside: '/sys/fs/cgroup/cpuacct' }
  ])
  const root = folder(t)
  writeFileSync(join(root, 'cgroup.controllers'), 'cpu memory pids\n')
  t.deepEqual(inside(`cgroup2 ${root} cgroup2 rw 0 0`), [{ hostDir: `${root}/swarm-a/x`, inside: '/sys/fs/cgroup' }])
})

const UNIT = '/system.slice/swarm.service'

/** A host with cgroup v2 alone, and a service that has these controllers. */
function hostWithService(t: Parameters<typeof folder>[0], controllers = 'cpu io memory pids') {
  const root = folder(t)
  mkdirSync(join(root, UNIT), { recursive: true })
  writeFileSync(join(root, 'cgroup.controllers'), 'cpu io memory pids\n')
  writeFileSync(join(root, UNIT, 'cgroup.controllers'), `${controllers}\n`)
  writeFileSync(join(root, UNIT, 'cgroup.procs'), '4711\n')
  writeFileSync(join(root, UNIT, 'memory.max'), '1073741824\n')
  return { root, host: detectLayout(`cgroup2 ${root} cgroup2 rw 0 0`) }
}

test('a service keeps its jobs inside its cgroup, also after it has restarted itself', (t) => {
  for (const own of [UNIT, `${UNIT}/node`]) {
    const { root, host } = hostWithService(t)
    mkdirSync(join(root, 'swarm-a/left'), { recursive: true })
    const cgroups = ownCgroups(host, `0::${own}\n`, { [DELEGATED]: 'true' })
    cgroups.create('swarm-a/x', LIMITS, [])
    const read = (file: string): string => readFileSync(join(root, UNIT, file), 'utf8')
    t.is(read('node/cgroup.procs'), '4711')
    t.is(read('node/memory.max'), '1073741824\n')
    t.is(read('swarm-a/x/memory.max'), String(512 * 1024 * 1024))
    t.false(existsSync(join(root, 'cgroup.subtree_control')))
    t.true(cgroups.jobs('a').includes('left'), 'what a node from a shell has left is found')
  }
})

test('a privileged pod keeps its jobs inside its cgroup, with or without a cgroup namespace', (t) => {
  for (const own of ['/kubepods/pod1/c0ffee', '/']) {
    const { root, host } = hostWithService(t)
    mkdirSync(join(root, own), { recursive: true })
    writeFileSync(join(root, own, 'cgroup.controllers'), 'cpu memory pids\n')
    for (const now of [own, join(own, 'node')])
      ownCgroups(host, `0::${now}\n`, { [DELEGATED]: 'container' }).create('swarm-a/x', LIMITS, [])
    t.true(existsSync(join(root, own, 'swarm-a/x/memory.max')))
    t.true(existsSync(join(root, own, 'node')))
    t.false(existsSync(join(root, own, 'node/swarm-a')))
  }
})

test('without delegation, or without all controllers, jobs stay at the root', (t) => {
  const cases: Array<[own: string, env: NodeJS.ProcessEnv, controllers?: string]> = [
    [UNIT, {}],
    ['/user.slice/user-1000.slice/session-2.scope', { [DELEGATED]: 'true' }],
    [UNIT, { [DELEGATED]: 'true' }, 'cpu pids']
  ]
  for (const [own, env, controllers] of cases) {
    const { root, host } = hostWithService(t, controllers)
    t.is(ownCgroups(host, `0::${own}\n`, env).layout.unified, root)
    t.false(existsSync(join(root, UNIT, 'node')))
  }
})
