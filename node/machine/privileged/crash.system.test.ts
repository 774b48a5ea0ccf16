import { chmodSync, existsSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import type { PrivilegedAt } from './abilities.ts'
import { generateWireguardKeys } from '../../network/wireguard/keys.ts'
import { MeshPorts } from '../../network/wireguard/ports.ts'
import { jobName, probeTcp, Member, ownerName, sandboxSpec, tempFolder, unavailableReason } from './_lab.ts'
import { Cgroups } from './cgroup.ts'
import { runIn } from './host/command.ts'
import { leftovers } from './_leftovers.ts'
import { type Names, namesOf, TUNNEL_LINK } from './names.ts'
import { createPrivileged } from './privileged.ts'
import { allPids, commandLine, identifyProcess, isAlive } from './host/process-table.ts'
import type { TunnelPeer } from './verbs.ts'
import { until } from './host/wait.ts'

const reason = await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, wireguard, bubblewrap${reason === '' ? '' : `: ${reason}`}]`

const ports = new MeshPorts()
const cgroups = new Cgroups()

const PROGRAM_RUNS = 'the program runs'
const SECOND_RUNS = 'a second program runs'

/** Moments in a job's life at which the test kills its node, and how to see from outside that they have come. */
const MOMENTS: Record<string, (names: Names, stateDir: string) => boolean> = {
  'the record is being written': (names, stateDir) =>
    existsSync(join(stateDir, 'records', `${names.name}.json.new`)) ||
    existsSync(join(stateDir, 'records', `${names.name}.json`)),
  'the record is there': (names, stateDir) => existsSync(join(stateDir, 'records', `${names.name}.json`)),
  'wireguard-go was started': (names) => allPids().some((pid) => commandLine(pid).includes(names.link)),
  'the namespace has a file': (names) => existsSync(names.namespacePath),
  'the UAPI socket is there': (names) => existsSync(names.uapi),
  'the cgroup is there': (names) => cgroups.procsFiles(names.cgroup).length > 0,
  'the first process is in its cgroup': (names) => cgroups.pids(names.cgroup).length > 0,
  'bwrap runs': (names) => cgroups.pids(names.cgroup).some((pid) => commandLine(pid)[0]?.endsWith('bwrap') === true),
  [PROGRAM_RUNS]: (names) => isSleeping(names, '1001'),
  'the folder for what the job changes is there': (names) => existsSync(join(names.folder, 'changes')),
  [SECOND_RUNS]: (names) => isSleeping(names, '1002')
}

function isSleeping(names: Names, seconds: string): boolean {
  return cgroups.pids(names.cgroup).some((pid) => commandLine(pid).join(' ') === `/bin/sleep ${seconds}`)
}

/** Makes a member go through all steps of a job. Rejects if the member is killed meanwhile. */
async function runJob(member: Member, name: string, folder: string): Promise<void> {
  const { privateKey } = generateWireguardKeys()
  await member.call('createNetwork', { name, privateKey, listenPort: await ports.take() })
  await member.call('assignAddresses', name, ['100.64.0.1/16', 'fd00:7::1/64'])
  await member.call('openPaths', name, await ports.take())
  await member.call('createSandbox', sandboxSpec(name, folder, { argv: ['/bin/sleep', '1001'] }))
  await member.call('attachWork', name)
  await member.call('exec', name, { argv: ['/bin/sleep', '1002'], env: {}, cwd: '/', stdout: join(folder, 'exec.log') })
  await member.call('setPeers', name, [])
}

real(
  `${NEEDS} after kill -9 at any moment a sweep leaves nothing, and another owner's job keeps running`,
  async (t) => {
    const state = tempFolder()
    const work = tempFolder()
    chmodSync(work.path, 0o755)
    const other = await neighbour()
    const owner = ownerName('c')
    try {
      for (const [moment, isReached] of Object.entries(MOMENTS)) {
        const name = jobName()
        const names = namesOf(owner, name, state.path)
        const member = new Member({ owner, stateDir: state.path })
        const job = runJob(member, name, work.path).catch(() => {})
        t.true(await until(() => isReached(names, state.path), 60_000, 1), moment)
        await member.end('SIGKILL')
        await job
        const gone = () => cgroups.pids(names.cgroup).every((pid) => identifyProcess(pid) === undefined)
        // Earlier, bwrap's own first process can stay behind and wait for its parent. It runs nothing, and the sweep
        // removes it.
        if ([PROGRAM_RUNS, SECOND_RUNS].includes(moment))
          t.true(await until(gone, 30_000), `${moment}: children die too`)
        const swept = await createPrivileged({ owner, stateDir: state.path }).sweep([])
        t.deepEqual(await leftovers({ owner, names: [name], stateDir: state.path }), [], moment)
        t.true(swept.includes(name), moment)
        t.deepEqual(await leftovers({ owner, stateDir: state.path }), [], moment)
        t.is(await other.check(), 'refused open', `${moment}: the neighbour`)
      }
    } finally {
      await createPrivileged({ owner, stateDir: state.path }).sweep([])
      await other.end()
      state.remove()
      work.remove()
    }
  }
)

real(`${NEEDS} a network that its job never used goes to the next job, without the old key and port`, async (t) => {
  const state = tempFolder()
  const owner = ownerName('g')
  // Only a network that nothing has replaced yet is kept for the next job.
  const privileged = createPrivileged({ owner, stateDir: state.path, refillMs: 3_600_000 })
  const all = () => leftovers({ owner, stateDir: state.path, ready: true })
  await privileged.keepReady(1)
  const fresh = await all()

  const spare = jobName()
  const port = await ports.take()
  await privileged.createNetwork({ name: spare, privateKey: generateWireguardKeys().privateKey, listenPort: port })
  await privileged.destroy(spare)
  t.deepEqual(await all(), fresh, 'the network is ready again, and nothing is left of the job')
  const [namespace = ''] = fresh.filter((line) => line.startsWith('namespace')).map((line) => line.split(' ')[1] ?? '')
  const names = namesOf(owner, namespace.replace(`swarm-${owner}-`, ''), state.path)
  const device = existsSync(names.uapi) ? names.link : TUNNEL_LINK
  const shown = await runIn(names.namespacePath, ['wg', 'show', device, 'dump'])
  t.is(shown.split('\t')[0], '(none)', 'no key')
  t.not(shown.split('\t')[2], String(port))

  const a = await pairMember(privileged, 1)
  const b = await pairMember(privileged, 2)
  t.true((await all()).includes(`namespace ${namespace}`), 'the next job has the network')
  await privileged.setPeers(a.name, [b.peer])
  await privileged.setPeers(b.name, [{ ...a.peer, endpoint: { address: '127.0.0.1', port: a.port } }])
  t.is(await probeTcp(namesOf(owner, b.name, state.path).namespacePath, '100.64.0.1'), 'refused', 'the network works')
  await privileged.destroy(a.name)
  t.false((await all()).includes(`namespace ${namespace}`), 'a network that was used is removed')
  await privileged.destroy(b.name)
  await privileged.keepReady(0)
  t.deepEqual(await all(), [])
  state.remove()
})

real(
  `${NEEDS} a job can take a network made ahead of time, and a sweep after kill -9 removes unused ones`,
  async (t) => {
    const state = tempFolder()
    const owner = ownerName('r')
    const privileged = createPrivileged({ owner, stateDir: state.path })
    const all = () => leftovers({ owner, stateDir: state.path, ready: true })
    await privileged.keepReady(1)
    const [ready = ''] = (await all()).filter((line) => line.startsWith('namespace'))
    t.regex(ready, new RegExp(`^namespace swarm-${owner}-w[0-9a-f]{9}$`))
    t.deepEqual(await leftovers({ owner, stateDir: state.path }), [], 'the network belongs to no job')

    const a = await pairMember(privileged, 1)
    const b = await pairMember(privileged, 2)
    t.true((await all()).includes(ready), 'the network keeps its name when a job takes it')
    await privileged.setPeers(a.name, [b.peer])
    await privileged.setPeers(b.name, [{ ...a.peer, endpoint: { address: '127.0.0.1', port: a.port } }])
    t.is(await probeTcp(namesOf(owner, b.name, state.path).namespacePath, '100.64.0.1'), 'refused')
    await privileged.keepReady(1)
    t.deepEqual(
      await createPrivileged({ owner, stateDir: state.path })
        .sweep([a.name, b.name])
        .then((names) => names.length),
      1
    )
    t.is(
      await probeTcp(namesOf(owner, b.name, state.path).namespacePath, '100.64.0.1'),
      'refused',
      'jobs that are kept keep the networks that they took'
    )
    await Promise.all([privileged.destroy(a.name), privileged.destroy(b.name)])
    await privileged.keepReady(0)
    t.deepEqual(await all(), [])

    const reached: Array<() => Promise<boolean>> = [
      async () => (await all()).some((line) => line.startsWith('file')),
      async () => (await all()).some((line) => line.startsWith('namespace'))
    ]
    for (const isReached of reached) {
      const member = new Member({ owner, stateDir: state.path })
      const call = member.call('keepReady', 2).catch(() => {})
      t.true(await until(isReached, 60_000, 1))
      await member.end('SIGKILL')
      await call
      const names = [...new Set((await all()).flatMap((line) => /w[0-9a-f]{9}/.exec(line) ?? []))]
      await createPrivileged({ owner, stateDir: state.path }).sweep([])
      t.deepEqual(await all(), [])
      t.deepEqual(await leftovers({ owner, names, stateDir: state.path, ready: true }), [])
    }
    state.remove()
  }
)

real(`${NEEDS} a sweep keeps the jobs that it is told to keep, and finds jobs whose records are lost`, async (t) => {
  const state = tempFolder()
  const work = tempFolder()
  chmodSync(work.path, 0o755)
  const owner = ownerName('k')
  const member = new Member({ owner, stateDir: state.path })
  const kept = jobName()
  const lost = jobName()
  await Promise.all([runJob(member, kept, work.path), runJob(member, lost, work.path)])
  const elsewhere = tempFolder()
  const sweeper = createPrivileged({ owner, stateDir: elsewhere.path })
  t.deepEqual(await sweeper.sweep([kept]), [lost])
  t.deepEqual(await leftovers({ owner, names: [lost] }), [])
  t.true((await leftovers({ owner, names: [kept] })).length > 5)
  await member.call('exec', kept, { argv: ['/bin/true'], env: {}, cwd: '/', stdout: 'pipe' })
  await member.end('SIGKILL')
  t.deepEqual(await sweeper.sweep([]), [kept])
  t.deepEqual(await leftovers({ owner, names: [kept, lost] }), [])
  for (const folder of [state, work, elsewhere]) folder.remove()
})

real(`${NEEDS} destroy waits for a network that is being made, and removes it`, async (t) => {
  const state = tempFolder()
  const owner = ownerName('d')
  const privileged = createPrivileged({ owner, stateDir: state.path })
  const name = jobName()
  const { privateKey } = generateWireguardKeys()
  const made = privileged.createNetwork({ name, privateKey, listenPort: await ports.take() })
  await privileged.destroy(name)
  await made
  t.deepEqual(await leftovers({ owner, names: [name], stateDir: state.path }), [])
  state.remove()
})

/** Makes one side of a tunnel over loopback, with its address. */
async function pairMember(privileged: PrivilegedAt<'full'>, index: number) {
  const name = jobName()
  const keys = generateWireguardKeys()
  const port = await ports.take()
  await privileged.createNetwork({ name, privateKey: keys.privateKey, listenPort: port })
  await privileged.assignAddresses(name, [`100.64.0.${index}/16`])
  const peer: TunnelPeer = { publicKey: keys.publicKey, allowedIps: [`100.64.0.${index}/32`] }
  return { name, port, peer }
}

/**
 * Another owner on the same host with two connected jobs and a program. No sweep of the tested owner may touch them.
 */
async function neighbour() {
  const state = tempFolder()
  const work = tempFolder()
  chmodSync(work.path, 0o755)
  const privileged = createPrivileged({ owner: ownerName('o'), stateDir: state.path })
  const owner = ownerName('o')
  const sides = await Promise.all(
    [1, 2].map(async (index) => {
      const side = await pairMember(privileged, index)
      return { ...side, names: namesOf(owner, side.name, state.path) }
    })
  )
  const [a, b] = sides as [(typeof sides)[0], (typeof sides)[0]]
  await privileged.setPeers(b.name, [a.peer])
  await privileged.setPeers(a.name, [{ ...b.peer, endpoint: { address: '127.0.0.1', port: b.port } }])
  const program = await privileged.createSandbox(sandboxSpec(a.name, work.path, { argv: ['/bin/sleep', '1000'] }))
  const id = identifyProcess(program.pid)
  return {
    check: async () =>
      `${await probeTcp(a.names.namespacePath, '100.64.0.2')} ${id !== undefined && isAlive(id) ? 'open' : 'dead'}`,
    end: async () => {
      await Promise.all(sides.map(({ name }) => privileged.destroy(name)))
      state.remove()
      work.remove()
    }
  }
}

real(`${NEEDS} destroy does not wait for the host to reap orphans`, async (t) => {
  const state = tempFolder()
  const work = tempFolder()
  const name = jobName()
  chmodSync(work.path, 0o755)
  // With PR_SET_CHILD_SUBREAPER, orphans go to a Node process, which never reaps them.
  const adopt = 'import ctypes, os, sys; ctypes.CDLL(None).prctl(36, 1, 0, 0, 0); os.execv(sys.argv[1], sys.argv[1:])'
  const options = { owner: ownerName('z'), stateDir: state.path }
  const member = new Member({ ...options, before: ['python3', '-c', adopt] })
  t.teardown(async () => {
    await member.end('SIGKILL')
    await createPrivileged(options).sweep([])
    for (const folder of [state, work]) folder.remove()
  })
  await runJob(member, name, work.path)
  await member.call('destroy', name)
  t.deepEqual(cgroups.procsFiles(namesOf(options.owner, name, state.path).cgroup), [])
})
