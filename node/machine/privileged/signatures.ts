/**
 * Argument parsers for each privileged operation ("verb"). The type checker requires a parser for every verb, argument
 * and field.
 */
import { resolve } from 'node:path'
import type { PrivilegedAt } from './abilities.ts'
import type { HostNames } from './hosts.ts'
import type { GateEvents } from './mounts/gate.ts'
import type { LocalMountsAndLogin } from './mounts/local-paths.ts'
import type * as Spec from './verbs.ts'
import * as is from './arguments/schema.ts'

type Verbs = Omit<PrivilegedAt<'full'>, 'level'>
type Signature<Args extends unknown[]> = { [K in keyof Args]-?: is.Parser<Args[K]> }

const safeString = is.text('a string without NUL')
const safeStrings = is.list(safeString)
/** A job name. This excludes the names of warm-pool networks, which callers must not use. */
const name = is.pattern('10 lower-case hex characters', /^[0-9a-f]{10}$/)
const port = is.integer(1, 65_535)
const amount = is.number(0, 2 ** 32)
const largeAmount = is.number(0, Number.MAX_SAFE_INTEGER)
const env = is.record(is.string, is.string)

/** A path on the host. `HostPaths` validates it further when it is opened. */
const hostPath = safeString
/** A path inside a sandbox or image. It must be normalized, because root appends it to one of its own directories. */
const innerPath = is.text('a normalized absolute path', (path) => path === resolve('/', path))
const venvPath = is.text('a path that stays in the venv', (path) => !/^\/|(^|\/)\.\.(\/|$)/.test(path))
/** A layer's key is base64url, so it may begin with `-`. Other characters could change a mount's options. */
const layer = is.pattern('the name of a layer', /^[\w-][\w.-]{0,254}$/)

const endpoint = is.object<Spec.TunnelPath['to']>({ address: safeString, port })
const tunnelPath = is.object<Spec.TunnelPath>({ to: endpoint, candidates: is.list(endpoint) })
const peer = is.object<Spec.TunnelPeer>({
  publicKey: is.bytes,
  presharedKey: is.optional(is.bytes),
  endpoint: is.optional(endpoint),
  path: is.optional(tunnelPath),
  handshake: is.optional(largeAmount),
  allowedIps: safeStrings
})
const relaySide = is.object<Spec.RelaySide>({ port, peer: endpoint })
const relayPair = is.object<Spec.RelayPair>({
  id: safeString,
  sides: is.tuple(relaySide, relaySide),
  bytesPerSecond: largeAmount,
  ttlMs: largeAmount
})

const gpu = is.object<Spec.GpuDevice>({
  uuid: safeString,
  minor: is.integer(0, 2 ** 20 - 1),
  migCapabilityPaths: is.optional(
    is.list(is.pattern('the device node of a MIG slice', /^\/dev\/nvidia-caps\/nvidia-cap\d+$/))
  ),
  driver: is.optional(is.oneOf('nvidia', 'amd', 'wsl'))
})
/** The driver rejects a wattage outside the GPU's own range. */
const powerLimit = is.object<Spec.PowerLimit>({ gpu: is.pattern("a GPU's UUID", /^[a-z0-9][\w.:-]*$/i), watts: amount })

const limits = is.object<Spec.Limits>({
  memoryMib: amount,
  cpus: amount,
  pids: is.integer(1, 2 ** 22),
  shmMib: amount,
  tmpMib: amount,
  slot: is.optional(is.object<{ cpus: number; threads: number }>({ cpus: amount, threads: amount }))
})
const launchFields = { name, limits, readOnly: is.list(hostPath), argv: safeStrings, env, logFile: hostPath }
const sandbox = is.object<Spec.SandboxSpec>({
  ...launchFields,
  gpus: is.list(gpu),
  writable: is.optional(is.list(hostPath)),
  binds: is.optional(
    is.list(is.object<{ hostDir: string; inside: string }>({ hostDir: hostPath, inside: safeString }))
  ),
  venv: is.optional(hostPath),
  workDir: hostPath,
  keepsFiles: is.optional(is.boolean)
})
const program = is.object<Spec.ExecSpec>({
  argv: safeStrings,
  env,
  cwd: safeString,
  inImage: is.optional(is.boolean),
  task: is.optional(is.oneOf('beneath', 'find', 'serve')),
  stdin: is.optional(is.oneOf('ignore', 'pipe')),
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
  assignAddresses: [name, safeStrings],
  setPeers: [name, is.list(peer)],
  peerStats: [name],
  openPaths: [name, port],
  switchPath: [name, is.bytes, tunnelPath],
  setMtu: [name, amount],
  routeStreams: [name, safeStrings, is.callback()],
  relay: [relayPair, largeAmount],
  relayedBytes: [],
  closeRelay: [safeString],
  egressMissing: [],
  openEgress: [name],
  forbidAddresses: [name, safeStrings],
  egressUsage: [name],
  prepareGpu: [gpu],
  powerProblem: [powerLimit],
  limitPower: [name, is.list(powerLimit)],
  createSandbox: [sandbox],
  exec: [name, program],
  connect: [name, port, is.optional(safeString), is.optional(safeString)],
  listen: [name, safeString, port],
  attach: [name, hostPath, safeString],
  attachVenv: [name, is.optional(venvLayer), is.optional(is.boolean)],
  makeGate: [
    name,
    is.matching('a promise', (value) => value instanceof Promise),
    is.object<GateEvents>({ onWanted: is.callback(), onBroken: is.callback() })
  ],
  attachWork: [name],
  attachImage: [name, image],
  attachShared: [name, innerPath],
  attachLocalPaths: [
    name,
    is.object<LocalMountsAndLogin>({ project: innerPath, home: is.optional(innerPath), login: is.optional(safeString) })
  ],
  raiseReadahead: [name],
  attachVolume: [name, hostPath, innerPath],
  attachPackages: [name, is.object<Spec.PackagesSpec>({ store: hostPath, layer })],
  build: [
    is.object<Spec.BuildSpec>({
      ...launchFields,
      isOffline: is.optional(is.boolean),
      hasJobEtc: is.optional(is.boolean),
      folder: hostPath
    })
  ],
  nameHosts: [name, is.list(is.object<HostNames>({ address: safeString, names: safeStrings }))],
  oomKills: [name],
  guardMemory: [
    name,
    is.object<Spec.MemoryReservation>({ reservedMib: amount, unitMib: amount, onEvicted: is.callback() })
  ],
  usage: [name],
  activity: [name],
  awaitsInput: [name],
  diskUsageMib: [name],
  destroy: [name],
  sweep: [is.list(name)]
}

/** Wraps the verbs so that they validate their arguments, for an untrusted caller. */
export function withParsedArguments(verbs: Verbs): PrivilegedAt<'full'> {
  const wrapped = Object.entries<Array<is.Parser<unknown>>>(SIGNATURES).map(([verb, parsers]) => {
    const parse = is.tuple<unknown[]>(...parsers)
    const call = (...args: unknown[]): unknown => Reflect.apply(verbs[verb as keyof Verbs], verbs, parse(args, verb))
    // `guardMemory` is the only synchronous verb.
    return [verb, verb === 'guardMemory' ? call : async (...args: unknown[]) => await call(...args)]
  })
  return { ...(Object.fromEntries(wrapped) as Verbs), level: 'full' }
}
