/** The form of each verb's arguments. The type checker demands a parser for every verb, argument and field. */
import { resolve } from 'node:path'
import type { PrivilegedAt } from './abilities.ts'
import type { HostNames } from './hosts.ts'
import type { GateEvents } from './mounts/gate.ts'
import type * as Spec from './verbs.ts'
import * as is from './arguments/schema.ts'

type Verbs = Omit<PrivilegedAt<'full'>, 'level'>
type Signature<Args extends unknown[]> = { [K in keyof Args]-?: is.Parser<Args[K]> }

const word = is.text('a string without NUL')
const words = is.list(word)
/** Networks that are kept ready have other names, and are no caller's. */
const name = is.pattern('10 lower-case hex characters', /^[0-9a-f]{10}$/)
const port = is.integer(1, 65_535)
const amount = is.number(0, 2 ** 32)
const large = is.number(0, Number.MAX_SAFE_INTEGER)
const env = is.record(is.string, is.string)

/** `HostPaths` checks the rest when it is opened. */
const hostPath = word
/** Root joins it to a directory of its own. */
const innerPath = is.text('a normalized absolute path', (path) => path === resolve('/', path))
const venvPath = is.text('a path that stays in the venv', (path) => !/^\/|(^|\/)\.\.(\/|$)/.test(path))
/** It becomes part of a mount's options. */
const layer = is.pattern('the name of a layer', /^\w[\w.-]{0,254}$/)

const endpoint = is.object<Spec.TunnelPath['to']>({ address: word, port })
const tunnelPath = is.object<Spec.TunnelPath>({ to: endpoint, candidates: is.list(endpoint) })
const peer = is.object<Spec.TunnelPeer>({
  publicKey: is.bytes,
  presharedKey: is.optional(is.bytes),
  endpoint: is.optional(endpoint),
  path: is.optional(tunnelPath),
  handshake: is.optional(large),
  allowedIps: words
})
const side = is.object<Spec.RelaySide>({ port, peer: endpoint })
const pair = is.object<Spec.RelayPair>({ id: word, sides: is.tuple(side, side), bytesPerSecond: large, ttlMs: large })

const gpu = is.object<Spec.GpuDevice>({
  uuid: word,
  minor: is.integer(0, 2 ** 20 - 1),
  migCapabilityPaths: is.optional(
    is.list(is.pattern('the device node of a MIG slice', /^\/dev\/nvidia-caps\/nvidia-cap\d+$/))
  ),
  driver: is.optional(is.oneOf('nvidia', 'amd', 'wsl'))
})
/** The driver refuses watts beyond the GPU's own range. */
const powerLimit = is.object<Spec.PowerLimit>({ gpu: is.pattern("a GPU's UUID", /^[a-z0-9][\w.:-]*$/i), watts: amount })

const limits = is.object<Spec.Limits>({
  memoryMib: amount,
  cpus: amount,
  pids: is.integer(1, 2 ** 22),
  shmMib: amount,
  tmpMib: amount,
  slot: is.optional(is.object<{ cpus: number; threads: number }>({ cpus: amount, threads: amount }))
})
const launched = { name, limits, readOnly: is.list(hostPath), argv: words, env, logFile: hostPath }
const sandbox = is.object<Spec.SandboxSpec>({
  ...launched,
  gpus: is.list(gpu),
  writable: is.optional(is.list(hostPath)),
  binds: is.optional(is.list(is.object<{ hostDir: string; inside: string }>({ hostDir: hostPath, inside: word }))),
  venv: is.optional(hostPath),
  workDir: hostPath
})
const program = is.object<Spec.ExecSpec>({
  argv: words,
  env,
  cwd: word,
  inImage: is.optional(is.boolean),
  task: is.optional(is.oneOf('find', 'serve')),
  stdin: is.optional(is.oneOf('ignore')),
  stdout: hostPath,
  stderr: is.optional(hostPath)
})
const image = is.object<Spec.ImageSpec>({
  store: hostPath,
  layers: is.list(layer),
  files: is.record(innerPath, is.string),
  kept: is.optional(is.record(innerPath, innerPath)),
  belowWork: is.optional(is.list(innerPath))
})
const venvLayer = is.object<Spec.VenvLayer>({ path: hostPath, replaced: is.list(venvPath) })

const SIGNATURES: { [Verb in keyof Verbs]: Signature<Parameters<Verbs[Verb]>> } = {
  capabilities: [],
  createNetwork: [is.object<Spec.NetworkSpec>({ name, privateKey: is.bytes, listenPort: port })],
  keepReady: [is.integer(0, 16)],
  assignAddresses: [name, words],
  setPeers: [name, is.list(peer)],
  peerStats: [name],
  openPaths: [name, port],
  switchPath: [name, is.bytes, tunnelPath],
  setMtu: [name, amount],
  routeStreams: [name, words, is.callback()],
  relay: [pair, large],
  relayedBytes: [],
  closeRelay: [word],
  egressMissing: [],
  openEgress: [name],
  forbidAddresses: [name, words],
  egressUsage: [name],
  prepareGpu: [gpu],
  powerProblem: [powerLimit],
  limitPower: [name, is.list(powerLimit)],
  createSandbox: [sandbox],
  exec: [name, program],
  connect: [name, port, is.optional(word), is.optional(word)],
  listen: [name, word, port],
  attach: [name, hostPath, word],
  attachVenv: [name, is.optional(venvLayer), is.optional(is.boolean)],
  makeGate: [
    name,
    is.matching('a promise', (value) => value instanceof Promise),
    is.object<GateEvents>({ onWanted: is.callback(), onBroken: is.callback() })
  ],
  attachWork: [name],
  attachImage: [name, image],
  attachVolume: [name, hostPath, innerPath],
  attachPackages: [name, is.object<Spec.PackagesSpec>({ store: hostPath, layer })],
  build: [is.object<Spec.BuildSpec>({ ...launched, isOffline: is.optional(is.boolean), folder: hostPath })],
  nameHosts: [name, is.list(is.object<HostNames>({ address: word, names: words }))],
  oomKills: [name],
  guardMemory: [
    name,
    is.object<Spec.MemoryReservation>({ reservedMib: amount, unitMib: amount, onEvicted: is.callback() })
  ],
  usage: [name],
  diskUsageMib: [name],
  destroy: [name],
  sweep: [is.list(name)]
}

/** The same verbs for a caller that may pass anything. */
export function withParsedArguments(verbs: Verbs): PrivilegedAt<'full'> {
  const parsing = Object.entries<Array<is.Parser<unknown>>>(SIGNATURES).map(([verb, parsers]) => {
    const parse = is.tuple<unknown[]>(...parsers)
    const call = (...args: unknown[]): unknown => Reflect.apply(verbs[verb as keyof Verbs], verbs, parse(args, verb))
    // Only this verb returns no promise.
    return [verb, verb === 'guardMemory' ? call : async (...args: unknown[]) => await call(...args)]
  })
  return { ...(Object.fromEntries(parsing) as Verbs), level: 'full' }
}
