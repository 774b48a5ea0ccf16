import { spawn } from 'node:child_process'
import test from 'ava'
import { parseGpuRequest } from '../../../protocol/fit/gpu-grammar.ts'
import { selectUnits } from '../../../protocol/fit/units.ts'
import { isJobCgroup, OwnerWatch, whoRuns } from './owner.ts'
import type { GpuProcess, GpuSample } from './samples.ts'
import { WithheldGpus } from './withheld.ts'

const UNIT = {
  unit: 'GPU-a',
  model: 'rtx4090',
  vramMib: 24_564,
  memoryGb: 24,
  claimed: false,
  cpus: 8,
  memoryMib: 1000
}
const SHELL: GpuProcess = { pid: 100, name: '/usr/bin/gnome-shell', memoryMib: 300, kind: 'graphics' }
const REMOTE: GpuProcess = { pid: 101, name: 'gnome-remote-desktop-daemon', memoryMib: 280, kind: 'compute' }
const JOB: GpuProcess = { pid: 200, name: 'python', memoryMib: 20_000, kind: 'compute' }
const BLENDER: GpuProcess = {
  pid: 300,
  name: '/opt/blender/blender --render /home/ann/film.blend',
  memoryMib: 6000,
  kind: 'compute'
}
const GAME: GpuProcess = { pid: 400, name: 'Z:\\games\\Orbit.exe', memoryMib: 7000, kind: 'both' }
const DESKTOP = { utilisationPct: 3, memoryUsedMib: 600, processes: [SHELL, REMOTE] }

/** A GPU that is looked at every 5 s. `play` repeats a look for some time. */
function setUp() {
  let monoMs = 0
  let tell: (samples: readonly GpuSample[]) => void = () => {}
  const leased = new Set<string>()
  const changes: string[] = []
  const withheld = new WithheldGpus(() => changes.push('withheld'))
  const samples = {
    latest: () => undefined,
    subscribe: (onSamples: typeof tell) => {
      tell = onSamples
      return () => {}
    }
  }
  const watch = new OwnerWatch({
    units: [UNIT],
    samples,
    withheld,
    leased: () => leased,
    clock: { monoMs: () => monoMs, wallMs: () => monoMs },
    whoRuns: (pid) => (pid === JOB.pid ? 'job' : 'owner'),
    onMemory: () => changes.push('memory')
  })
  const play = (seconds: number, look: Omit<GpuSample, 'uuid' | 'atMs'>) => {
    for (let at = 0; at < seconds; at += 5) {
      monoMs += 5000
      tell([{ uuid: UNIT.unit, atMs: monoMs, ...look }])
    }
    const { units, withheld: away } = withheld.divide(watch.offered([UNIT]))
    return away[0] ?? `offered with ${units[0]?.memoryGb} GB`
  }
  return { watch, play, leased, changes }
}

test('a desktop that only draws withholds nothing, with its parts that could compute and short bursts', (t) => {
  const { play, changes } = setUp()
  t.is(play(120, DESKTOP), 'offered with 24 GB')
  t.is(play(5, { ...DESKTOP, utilisationPct: 90 }), 'offered with 24 GB')
  t.is(play(60, DESKTOP), 'offered with 24 GB')
  t.deepEqual(changes, [])
})

test('a program that computes withholds its GPU at once, until that was quiet for five minutes', (t) => {
  const { watch, play } = setUp()
  t.false(watch.uses(UNIT.unit))
  const used = play(5, { ...DESKTOP, processes: [SHELL, BLENDER] })
  t.true(watch.uses(UNIT.unit))
  t.deepEqual(used, {
    unit: 'GPU-a',
    model: 'rtx4090',
    reason: 'its owner is using it',
    ownUse: 'blender, pid 300'
  })
  t.deepEqual(play(295, DESKTOP), used)
  t.is(play(5, DESKTOP), 'offered with 24 GB')
  t.false(watch.uses(UNIT.unit))
})

test('a program that begins beside another one of the owner changes nothing', (t) => {
  const { play, changes } = setUp()
  play(60, { ...DESKTOP, processes: [BLENDER] })
  const before = changes.length
  for (const pid of [301, 302, 303]) play(10, { ...DESKTOP, processes: [BLENDER, { ...BLENDER, pid }] })
  t.is(changes.length, before)
  t.like(play(10, { ...DESKTOP, processes: [{ ...BLENDER, pid: 303 }] }), { ownUse: 'blender, pid 303' })
})

test('a game withholds its GPU after a minute, and one that runs already when the node starts after seconds', (t) => {
  const playing = { utilisationPct: 70, memoryUsedMib: 7600, processes: [SHELL, GAME] }
  const started = setUp()
  t.like(started.play(15, playing), { ownUse: 'Orbit.exe, pid 400' })
  const { play } = setUp()
  play(60, DESKTOP)
  t.is(play(5, playing), 'offered with 24 GB')
  t.like(play(55, playing), { reason: 'its owner is using it' })
  const unknown = setUp()
  t.like(unknown.play(60, { utilisationPct: 40 }), { ownUse: '' }, 'where the driver tells no programs')
})

test('a job of the network is not the owner, whatever it uses', (t) => {
  const { play, leased } = setUp()
  play(60, DESKTOP)
  leased.add(UNIT.unit)
  t.is(play(300, { utilisationPct: 100, memoryUsedMib: 21_000 }), 'offered with 24 GB', 'programs are not known')
  t.is(play(300, { utilisationPct: 100, memoryUsedMib: 21_000, processes: [SHELL, REMOTE, JOB] }), 'offered with 24 GB')
  leased.clear()
  t.is(play(60, DESKTOP), 'offered with 24 GB')
})

test('a game that begins during a job keeps the next one away, and its owner is told how to end the first', (t) => {
  const { play, leased } = setUp()
  play(60, DESKTOP)
  leased.add(UNIT.unit)
  t.like(play(5, { utilisationPct: 100, processes: [SHELL, JOB, GAME] }), {
    ownUse: 'Orbit.exe, pid 400; the job on it keeps running; to stop it: swarm provider pause --now'
  })
  leased.clear()
  t.like(play(60, { utilisationPct: 60, processes: [SHELL, GAME] }), { ownUse: 'Orbit.exe, pid 400' })
})

test('a desktop that holds much memory for a minute lowers what is offered, in whole GB', (t) => {
  const { play, changes } = setUp()
  play(60, DESKTOP)
  t.is(play(30, { ...DESKTOP, memoryUsedMib: 7000 }), 'offered with 24 GB')
  t.is(play(60, { ...DESKTOP, memoryUsedMib: 7000 }), 'offered with 17 GB')
  t.is(play(65, { ...DESKTOP, memoryUsedMib: 7300 }), 'offered with 16 GB')
  t.deepEqual(changes, ['memory', 'memory'])
  t.is(play(5, DESKTOP), 'offered with 24 GB')
  t.like(play(70, { ...DESKTOP, memoryUsedMib: 23_500 }), { reason: 'its owner is using it' })
})

test('a job that asks for the whole memory of a GPU does not get one that a desktop has shrunk', (t) => {
  const fits = (request: string, memoryGb: number) =>
    selectUnits({ gpus: parseGpuRequest(request), cpus: 1, memoryMib: 1, acceptClaimed: false }, [
      { ...UNIT, memoryGb }
    ]) !== undefined
  t.deepEqual(
    ['RTX4090', '16GB..', 'RTX4090:24GB', '24GB..'].map((request) => fits(request, 17)),
    [true, true, false, false]
  )
})

test('a process is told by its cgroup, and one that has ended is nobody', async (t) => {
  t.is(whoRuns('0a1b2c3d', process.pid), 'owner')
  const ended = spawn('true')
  await new Promise((resolve) => ended.once('exit', resolve))
  t.is(whoRuns('0a1b2c3d', ended.pid ?? 0), 'nobody')
})

test('jobs of this node and the tests of the doctor are no use by the owner; another node is', (t) => {
  t.true(isJobCgroup('0::/swarm-0a1b2c3d/0123456789\n', '0a1b2c3d'))
  t.true(isJobCgroup('0::/swarm-doctor1z4/0123456789\n', '0a1b2c3d'))
  t.false(isJobCgroup('0::/swarm-99999999/0123456789\n', '0a1b2c3d'))
  t.false(isJobCgroup('0::/user.slice/session-2.scope\n', '0a1b2c3d'))
})
