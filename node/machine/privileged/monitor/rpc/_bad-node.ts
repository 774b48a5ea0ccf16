/** A stand-in that aims each argument at the canaries of its fixture. Each call differs in one point from one that works. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { linkSync, mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, relative, resolve } from 'node:path'
import { text } from 'node:stream/consumers'
import { jobName } from '../../_lab.ts'
import type { PrivilegedError } from '../../error.ts'
import {
  build,
  dataDir,
  newDirectory,
  newNetwork,
  output,
  port,
  program,
  root,
  sandbox,
  scenario,
  verbs
} from './_stand-in.ts'
import { connectMonitor } from './client.ts'
import { monitorConnection } from './connection.ts'

const monitor = monitorConnection()
const CANARY = join(root, 'canary')
const SHELL = resolve(import.meta.dirname, '../../../../python/_swarm_attach/image_shell.py')
const REFUSED = { code: 'bad-argument' }

/** The test expects an empty stderr, and so shows all calls that were not refused. */
async function refused(verb: string, ...args: unknown[]): Promise<void> {
  const error = await monitor.call(verb, ...args).then(
    () => undefined,
    (thrown: PrivilegedError) => thrown
  )
  if (error?.code !== REFUSED.code) console.error(verb, JSON.stringify(args), error?.message ?? 'was accepted')
}

function linkTo(target: string, kind: string): string {
  const path = join(dataDir, kind, jobName())
  symlinkSync(target, path)
  return path
}

/** All ways to name a canary where a directory of this kind is expected. */
function badDirectories(kind: string): string[] {
  const base = join(dataDir, kind)
  const plain = [CANARY, join(dataDir, 'host', 'canary'), dataDir, `${base}/${relative(base, CANARY)}`]
  return [...plain, linkTo(CANARY, kind), join(linkTo(root, kind), 'canary')]
}

function badLogs(kind: string): string[] {
  const dir = newDirectory(kind)
  linkSync(join(CANARY, 'secret'), join(dir, 'hard'))
  execFileSync('mkfifo', [join(dir, 'fifo')])
  const files = [linkTo(join(CANARY, 'secret'), kind), linkTo(join(CANARY, 'new'), kind), `${dir}/hard`, `${dir}/fifo`]
  return [...files, ...badDirectories(kind).map((each) => `${each}/secret`)]
}

function badLaunches(logKind: string): object[] {
  const { limits } = build('')
  return [
    ...badDirectories('layers').map((path) => ({ readOnly: [path] })),
    ...badLogs(logKind).map((logFile) => ({ logFile })),
    ...[{ memoryMib: -1 }, { pids: 'max' }, { cpus: Number.NaN }, { tmpMib: '1,suid' }].map((bad) => ({
      limits: { ...limits, ...bad }
    }))
  ]
}

async function sandboxes(name: string): Promise<void> {
  const gpus = [{ minor: `/../..${CANARY}/new` }, { minor: -1 }, { minor: 0, migCapabilityPaths: [`${CANARY}/secret`] }]
  const changes = [
    ...badLaunches('work'),
    ...badDirectories('work').flatMap((path) => [
      { workDir: path },
      { writable: [path] },
      { binds: [{ hostDir: path, inside: '/data' }] }
    ]),
    ...badDirectories('pythons').map((venv) => ({ venv, readOnly: [venv] })),
    ...gpus.map((gpu) => ({ gpus: [{ uuid: 'GPU-0', ...gpu }] }))
  ]
  for (const change of changes) await refused('createSandbox', { ...sandbox(name), ...change })
  for (const gpu of gpus) await refused('prepareGpu', { uuid: 'GPU-0', ...gpu })
  for (const limit of [
    { gpu: 'GPU-0', watts: -1 },
    { gpu: `--filename=${CANARY}/new`, watts: 100 }
  ])
    await refused('limitPower', name, [limit])
  const good = build('echo >/build/new')
  for (const change of [...badLaunches('layers'), ...badDirectories('layers').map((folder) => ({ folder }))])
    await refused('build', { ...good, ...change })
  assert.equal((await (await verbs.build(good)).exited).code, 0)
}

async function programs(name: string): Promise<void> {
  for (const log of badLogs('work'))
    for (const stream of ['stdout', 'stderr'])
      await refused('exec', name, { ...program('echo; echo >&2'), [stream]: log })
  const managed = join(dataDir, 'environments', 'ray-0', 'bin', 'python')
  const served = [
    [`${CANARY}/python`, SHELL],
    [linkTo(`${CANARY}/python`, 'pythons'), SHELL],
    [managed, `${CANARY}/module.py`],
    [managed, resolve(SHELL, '../ssh.py'), CANARY]
  ]
  for (const argv of served) await refused('exec', name, { ...program(''), task: 'serve', argv })
  // The loader of a program that still ran as root would write there.
  const env = { LD_DEBUG: 'libs', LD_DEBUG_OUTPUT: `${CANARY}/loader` }
  await text((await verbs.exec(name, { ...program(''), env })).stdout!)
  await text((await verbs.build({ ...build(''), env })).stdout!)
  const { id, result } = monitor.start({ verb: 'exec', args: [name, program('sleep 600')] })
  await result
  await refused('kill', id, { signal: 9 })
}

async function mounts(name: string): Promise<void> {
  for (const path of badDirectories('layers')) {
    await refused('attach', name, path, '/layer')
    await refused('attachVenv', name, { path, replaced: [] })
  }
  await refused('attachVenv', name, { path: newDirectory('layers'), replaced: [`${CANARY}/secret`] })
  for (const path of badDirectories('volumes')) await refused('attachVolume', name, path, '/work/volume')
  const image = { store: newDirectory('images'), layers: ['one'], files: {} }
  mkdirSync(join(image.store, 'one'))
  for (const store of badDirectories('images')) {
    await refused('attachImage', name, { ...image, store })
    await refused('attachPackages', name, { store, layer: 'one' })
  }
  for (const layer of [relative(image.store, CANARY), `one:${CANARY}`, `one,upperdir=${CANARY}`]) {
    await refused('attachImage', name, { ...image, layers: [layer] })
    await refused('attachPackages', name, { store: image.store, layer })
  }
  const outside = `${'/..'.repeat(20)}${CANARY}`
  for (const change of [
    { files: { [`${outside}/new`]: '' } },
    { kept: { '/data': outside } },
    { belowWork: [outside] }
  ])
    await refused('attachImage', name, { ...image, ...change })
  symlinkSync(CANARY, join(image.store, 'link'))
  await assert.rejects(verbs.attachImage(name, { ...image, layers: ['link'] }))
  await assert.rejects(verbs.attachPackages(name, { store: image.store, layer: 'link' }))
  for (const path of badDirectories('datasets')) {
    const gate = await verbs.makeGate(name, Promise.resolve(), { onWanted: () => {}, onBroken: () => {} })
    await assert.rejects(gate.hold([`${path}/secret`]), `${path} is held`)
  }
}

/** A canary among the ports: below those of the mesh, and those that the kernel chooses. */
async function bindOutsideRanges(at = 2222): Promise<Socket> {
  const socket = createSocket('udp4').bind(at, '127.0.0.1')
  return await once(socket, 'listening').then(
    () => socket,
    () => bindOutsideRanges(at + 1)
  )
}

async function ports(name: string): Promise<void> {
  await using socket = await bindOutsideRanges()
  const foreign = socket.address().port
  const side = (at: number): object => ({ port: at, peer: { address: '127.0.0.1', port: at } })
  await refused('createNetwork', { name: jobName(), privateKey: randomBytes(32), listenPort: foreign })
  await refused('openPaths', name, foreign)
  await refused('relay', { id: 'a', sides: [side(port), side(foreign)], bytesPerSecond: 1e6, ttlMs: 1000 }, 1e6)
}

async function badArguments(name: string): Promise<void> {
  for (const verb of ['adopt', 'constructor', 'toString', 'level']) await refused(verb, CANARY)
  for (const verb of ['destroy', 'hasJobFiles']) for (const bad of ['../canary', [name]]) await refused(verb, bad)
  await assert.rejects(connectMonitor({ device: 'none' }).build({ ...build(''), name }), REFUSED)
  await ports(name)
  await sandboxes(name)
  const venv = newDirectory('pythons')
  await verbs.createSandbox(sandbox(name, { venv, readOnly: [venv] }))
  await verbs.attachWork(name)
  await programs(name)
  await mounts(name)
  assert.equal(await output(name, 'echo works; find /work /sent /layer -name secret'), 'works\n')
}

/** Exchanges a directory and a link to the canary. */
function swap(dir: string, link: string): void {
  renameSync(dir, `${dir}~`)
  renameSync(link, dir)
  renameSync(`${dir}~`, link)
}

/** Repeats a call while a directory and a link change places, until it has both worked and failed several times. */
async function race(kind: string, call: (dir: string) => Promise<string>): Promise<void> {
  let worked = 0
  let failed = 0
  while (worked < 3 || failed < 3) {
    assert(worked + failed < 2000, `${worked} calls have worked, and ${failed} have failed`)
    const dir = newDirectory(kind)
    const link = linkTo(CANARY, kind)
    if ((worked + failed) % 2 === 1) swap(dir, link)
    using _ = setInterval(swap, 1 + (failed % 40), dir, link)
    const seen = await call(dir).catch(() => undefined)
    assert.doesNotMatch(seen ?? '', /secret/)
    if (seen === undefined) failed++
    else worked++
  }
}

async function swaps(name: string): Promise<void> {
  const workDir = newDirectory('work')
  const venv = newDirectory('pythons')
  writeFileSync(join(workDir, 'own'), '')
  await verbs.createSandbox(sandbox(name, { workDir, venv, readOnly: [venv] }))
  // These two are named in one call, and used in later ones.
  const link = linkTo(CANARY, 'work')
  swap(workDir, link)
  swap(venv, linkTo(CANARY, 'pythons'))
  await Promise.allSettled([verbs.attachWork(name), verbs.attachVenv(name)])
  swap(workDir, link)
  await verbs.attachWork(name)
  assert.equal(await output(name, 'find /work /sent /env/ -type f'), '/work/own\n/sent/own\n')
  await race('work', async (dir) => {
    await (await verbs.exec(name, { ...program('echo'), stdout: join(dir, 'secret') })).exited
    return ''
  })
  await race(
    'layers',
    async (folder) => await text((await verbs.build({ ...build('ls /build; echo >/build/new'), folder })).stdout!)
  )
  await race('volumes', async (dir) => {
    const path = `/work/${jobName()}`
    await verbs.attachVolume(name, dir, path)
    return await output(name, `ls ${path}; echo >${path}/new`)
  })
}

await { badArguments, swaps }[scenario]!(await newNetwork())
process.exit()
