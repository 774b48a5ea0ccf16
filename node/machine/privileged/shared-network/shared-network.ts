/**
 * The network of a job that has no network namespace. A preloaded library (`native/`) gives its programs their mesh
 * addresses and their own localhost, and rejects connections from other users of the machine. It does not confine the
 * job: a program can bypass it.
 */
import * as fs from 'node:fs'
import { type AddressInfo, isIPv4, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { checkCidr, checkHost, checkPort } from '../arguments/check.ts'
import { PrivilegedError } from '../error.ts'
import { checkHostNames, type HostNames } from '../hosts.ts'
import type { JobName } from '../names.ts'
import type { OpenStream } from '../verbs.ts'
import { clientAddress, ipNumber, Kind, MESH_PREFIX, realAddress } from './addresses.ts'
import { type Addon, LIBRARY, loadNative } from './build.ts'
import { MAX_STREAMS, OutgoingStreams } from './outgoing.ts'
import { JobSockets, systemError } from './sockets.ts'
import { StateFile } from './state-file.ts'

const CONTROL_ADDRESS = realAddress(Kind.control, 1)

export interface SharedNetworkOptions {
  name: JobName
  /** The folder in which `net` is created. The job's user must be able to reach it, and the caller removes it. */
  folder: string
  /** The job's user. */
  uid: number
  /** Where the compiled library is cached. */
  stateDir: string
}

/** Implements the network methods of `Privileged` for one job. */
export class SharedNetwork {
  /** Use only for programs that are already confined, because the job may be able to replace the library. */
  readonly env: Readonly<{ LD_PRELOAD: string; GRPC_DNS_RESOLVER: string }>
  /** The job needs read, write and execute access below these paths. */
  readonly paths: string[]
  readonly #resources: DisposableStack
  readonly #sockets: JobSockets
  readonly #state: StateFile
  readonly #outgoing: OutgoingStreams
  #port = 0
  #meshAddress: string | undefined
  #headAddress: string | undefined

  static async open(options: SharedNetworkOptions): Promise<SharedNetwork> {
    const { library, addon } = await loadNative(options.stateDir)
    const folder = join(options.folder, 'net')
    let network: SharedNetwork | undefined
    try {
      installLibrary(library, folder)
      network = new SharedNetwork({ ...options, folder }, addon)
      await network.#reservePort()
      return network
    } catch (cause) {
      await network?.close()
      throw new PrivilegedError('device-failed', `cannot set up the job's network: ${(cause as Error).message}`, cause)
    }
  }

  private constructor({ name, folder, uid }: SharedNetworkOptions, addon: Addon) {
    using resources = new DisposableStack()
    const create = (file: string): number =>
      resources.adopt(fs.openSync(join(folder, file), 'wx+', 0o600), fs.closeSync)
    // A file in which the job's own connections are registered, to tell them from those of other users.
    const ledger = create('ledger')
    if (uid !== process.geteuid?.()) fs.fchownSync(ledger, uid, -1)
    this.#state = new StateFile(create('state'), `swarm-${name}`)
    this.#sockets = resources.adopt(new JobSockets(addon, uid, ledger), (sockets) => sockets.close())
    this.#outgoing = new OutgoingStreams(this.#sockets, this.#state)
    // gRPC's own resolver would look for the members' names in the host's /etc/hosts.
    this.env = { LD_PRELOAD: join(folder, LIBRARY), GRPC_DNS_RESOLVER: 'native' }
    this.paths = [folder]
    this.#resources = resources.move()
  }

  /** Adds `env` to a program's variables, and keeps the program's own LD_PRELOAD entries. */
  environment(programEnv: Readonly<Record<string, string>>): Record<string, string> {
    const otherPreloads = programEnv.LD_PRELOAD?.match(/[^ :]+/g)?.filter((path) => !path.endsWith(LIBRARY)) ?? []
    return { ...this.env, ...programEnv, LD_PRELOAD: [...otherPreloads, this.env.LD_PRELOAD].join(':') }
  }

  /** IPv6 addresses are left out, because streams do not carry them. */
  async assignAddresses(cidrs: readonly string[]): Promise<void> {
    this.#checkOpen()
    for (const cidr of cidrs) checkCidr(cidr)
    const addresses = cidrs.map((cidr) => cidr.split('/')[0])
    const ipv4Addresses = [...new Set([this.#meshAddress, this.#headAddress, ...addresses])].filter(
      (each): each is string => isIPv4(each ?? '')
    )
    for (const address of ipv4Addresses) checkMeshAddress(address)
    if (ipv4Addresses.length > 2)
      throw new PrivilegedError('bad-argument', "a member has only its own address and the head's")
    this.#meshAddress = ipv4Addresses[0]
    this.#headAddress = ipv4Addresses[1]
    this.#state.setAddresses(this.#meshAddress, this.#headAddress)
  }

  async nameHosts(hosts: readonly HostNames[]): Promise<void> {
    this.#checkOpen()
    checkHostNames(hosts)
    this.#state.setHosts(hosts)
  }

  async routeStreams(addresses: readonly string[], open: OpenStream): Promise<void> {
    this.#checkOpen()
    for (const address of addresses) checkMeshAddress(address)
    this.#outgoing.route(addresses, open)
  }

  async connect(port: number, host = '127.0.0.1', from?: string): Promise<Socket> {
    checkPort(port)
    checkHost(host)
    if (from !== undefined) checkMeshAddress(from)
    try {
      const kind = this.#kindOf(host)
      if (kind !== undefined) return await this.#connectLocal(kind, port, host, from)
      const localEndpoint = await this.#outgoing.prepare(host, port, true)
      return await this.#sockets.connect(localEndpoint.address, localEndpoint.port)
    } catch (cause) {
      throw new PrivilegedError(
        'connect-failed',
        `nothing accepted a connection to ${describeFailure(host, port, cause)}`,
        cause
      )
    }
  }

  async listen(host: string, port: number): Promise<Server> {
    checkPort(port)
    checkHost(host)
    try {
      const kind = this.#kindOf(host)
      if (kind === undefined) throw systemError('EADDRNOTAVAIL')
      if (this.#findListener(kind, port) !== undefined) throw systemError('EADDRINUSE')
      const server = await this.#sockets.listen(realAddress(kind, port), this.#port)
      return server.on('connection', (socket) => {
        Object.defineProperties(socket, {
          remoteAddress: { value: clientAddress(socket.remoteAddress ?? '') ?? host },
          localAddress: { value: host },
          localPort: { value: port }
        })
      })
    } catch (cause) {
      throw new PrivilegedError('listen-failed', `cannot listen on ${describeFailure(host, port, cause)}`, cause)
    }
  }

  /** Closes all listeners and resets all connections. Idempotent. */
  async close(): Promise<void> {
    this.#resources.dispose()
  }

  async #reservePort(): Promise<void> {
    const control = await this.#sockets.listen(CONTROL_ADDRESS, 0)
    control.maxConnections = MAX_STREAMS
    control.on('connection', (socket) => this.#outgoing.serve(socket)).unref()
    this.#port = (control.address() as AddressInfo).port
    this.#state.setPort(this.#port)
  }

  async #connectLocal(kind: number, port: number, host: string, from: string | undefined): Promise<Socket> {
    const listener = this.#findListener(kind, port)
    if (listener === undefined) throw systemError('ECONNREFUSED')
    const client = from ?? (kind === Kind.loopback ? undefined : host)
    const source = client && realAddress(kind === Kind.head ? Kind.clientOfHead : Kind.clientOfOwn, ipNumber(client))
    const socket = await this.#sockets.connect(listener, this.#port, source)
    if (from !== undefined) this.#sockets.resetUnlessEnded(socket)
    return socket
  }

  #findListener(kind: number, port: number): string | undefined {
    const candidates = [realAddress(kind, port), realAddress(Kind.any, port)]
    return candidates.find((address) => this.#sockets.isListening(address, this.#port))
  }

  #kindOf(host: string): number | undefined {
    if (host.startsWith('127.')) return Kind.loopback
    if (host === this.#meshAddress) return Kind.own
    return host === this.#headAddress ? Kind.head : undefined
  }

  #checkOpen(): void {
    if (this.#resources.disposed) throw new PrivilegedError('no-network', "the job's network is closed")
  }
}

/** Why jobs cannot use a shared network here, with the fix, or undefined. Compiles the library if needed. */
export async function sharedNetworkProblem(stateDir: string): Promise<string | undefined> {
  let sockets: JobSockets | undefined
  try {
    const { addon } = await loadNative(stateDir)
    const uid = process.geteuid?.() ?? 0
    sockets = new JobSockets(addon, uid, -1)
    const { port } = (await sockets.listen(CONTROL_ADDRESS, 0)).address() as AddressInfo
    if (addon.findListener(uid, uid, ipNumber(CONTROL_ADDRESS), port) > 0) return undefined
    return "the kernel does not tell who owns a socket, so other users could reach a job's ports: modprobe tcp_diag"
  } catch (error) {
    if (error instanceof PrivilegedError) return error.message
    return `the network library for jobs needs glibc, a loopback link, and a data directory that is not mounted noexec: ${(error as Error).message}`
  } finally {
    sockets?.close()
  }
}

/**
 * Copies the library and checks that it can be loaded. Otherwise the loader would only warn, and the job would run on
 * the host's ports.
 */
function installLibrary(library: string, folder: string): void {
  if (/[\s:$]/.test(folder)) throw new Error(`LD_PRELOAD cannot name ${folder}: use a path without spaces, : and $`)
  const copy = join(folder, LIBRARY)
  fs.mkdirSync(folder, { recursive: true })
  fs.copyFileSync(library, copy, fs.constants.COPYFILE_EXCL)
  for (const path of [folder, copy]) fs.chmodSync(path, 0o755)
  try {
    fs.accessSync(copy, fs.constants.X_OK)
  } catch (cause) {
    throw new Error(`${folder} is mounted noexec: use another file system`, { cause })
  }
}

function checkMeshAddress(address: string): void {
  if (!isIPv4(address) || !address.startsWith(MESH_PREFIX))
    throw new PrivilegedError('bad-argument', `${JSON.stringify(address)} is no IPv4 mesh address`)
}

function describeFailure(host: string, port: number, cause: unknown): string {
  return `${host} port ${port} inside the job: ${(cause as Error).message}`
}
