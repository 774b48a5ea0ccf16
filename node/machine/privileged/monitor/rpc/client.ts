/** The verbs in a confined node, which its monitor carries out. `calls.ts` has the other side. */
import type { Server, Socket } from 'node:net'
import { type Duplex, PassThrough } from 'node:stream'
import type { PrivilegedAt } from '../../abilities.ts'
import type { PrivilegedOptions } from '../../jobs.ts'
import type { FileGate, GateEvents } from '../../mounts/gate.ts'
import type { JobName } from '../../names.ts'
import { splice } from '../../network/splice.ts'
import { trackSandboxed } from '../../sandbox/spawn-closed.ts'
import type { MemoryReservation, OpenStream, SandboxProcess } from '../../verbs.ts'
import { type Listeners, monitorConnection } from './connection.ts'
import type { Request, SentProcess, SentSocket } from './wire.ts'

/** Verbs that take and return only data. */
const PLAIN = [
  ...(['capabilities', 'keepReady', 'createNetwork', 'assignAddresses', 'nameHosts'] as const),
  ...(['setPeers', 'peerStats', 'openPaths', 'switchPath', 'setMtu', 'relay', 'relayedBytes', 'closeRelay'] as const),
  ...(['egressMissing', 'openEgress', 'forbidAddresses', 'egressUsage'] as const),
  ...(['prepareGpu', 'powerProblem', 'limitPower', 'oomKills', 'usage', 'diskUsageMib'] as const),
  ...(['attach', 'attachVenv', 'attachWork', 'attachImage', 'attachVolume', 'attachPackages'] as const)
]

/** So many of the longest paths fit into a request. */
const PATHS_PER_REQUEST = 500

/** The monitor decides on all other options. */
export function connectMonitor({ device }: Pick<PrivilegedOptions, 'device'> = {}): PrivilegedAt<'full'> {
  const client = new Client(device === 'none' ? device : undefined)
  const plain = PLAIN.map((verb) => [verb, (...args: unknown[]) => client.call(verb, args)])
  return {
    ...(Object.fromEntries(plain) as Pick<PrivilegedAt<'full'>, (typeof PLAIN)[number]>),
    level: 'full',
    createSandbox: (spec) => client.spawn(spec.name, 'createSandbox', [spec]),
    exec: (name, spec) => client.spawn(name, 'exec', [name, spec]),
    build: (spec) => client.spawn(spec.name, 'build', [spec]),
    connect: (name, ...rest) => client.connect(name, rest),
    listen: (name, ...rest) => client.listen(name, rest),
    routeStreams: (...args) => client.routeStreams(...args),
    makeGate: (...args) => client.makeGate(...args),
    guardMemory: (...args) => client.guardMemory(...args),
    destroy: (name) => client.destroy(name),
    async sweep(keep) {
      const names = await client.call<JobName[]>('sweep', [keep])
      for (const name of names) client.release(name)
      return names
    }
  }
}

class Client {
  readonly #connection = monitorConnection()
  readonly #device: Request['device']
  /** What ends with each job. An open socket would keep its network namespace. */
  readonly #cleanups = new Map<JobName, Set<() => void>>()

  constructor(device: Request['device']) {
    this.#device = device
  }

  call<T = void>(verb: string, args: unknown[]): Promise<T> {
    return this.#connection.start<T>({ verb, device: this.#device, args }).result
  }

  async spawn(name: JobName, verb: string, args: unknown[]): Promise<SandboxProcess> {
    const connection = this.#connection
    const ending = Promise.withResolvers<Awaited<SandboxProcess['exited']>>()
    const { id, result } = connection.start<SentProcess>({ verb, device: this.#device, args }, { exit: ending.resolve })
    const sent = await result
    const stdin =
      sent.stdin.handle === undefined
        ? new PassThrough().resume()
        : connection.takeSocket(sent.stdin, { readable: false })
    stdin.on('error', () => {})
    const exited = connection.keepAlive(ending.promise)
    trackSandboxed(sent.pid, exited)
    void exited.then(() => {
      connection.listeners.delete(id)
      stdin.destroy()
    })
    const kill = (signal: NodeJS.Signals): void => this.#tell('kill', id, signal)
    return { pid: sent.pid, stdin, ...(sent.stdout && { stdout: this.#output(name, sent.stdout) }), exited, kill }
  }

  async connect(name: JobName, args: unknown[]): Promise<Socket> {
    return this.#own(name, this.#connection.takeSocket(await this.call('connect', [name, ...args])))
  }

  async listen(name: JobName, args: unknown[]): Promise<Server> {
    const server = this.#connection.takeServer(await this.call('listen', [name, ...args]))
    const forget = this.#atEnd(name, () => server.close())
    return server.once('close', forget).on('connection', (socket) => this.#own(name, socket))
  }

  async routeStreams(name: JobName, addresses: readonly string[], open: OpenStream): Promise<void> {
    /** Undefined while a stream is being opened. */
    const streams = new Map<number, Duplex | undefined>()
    this.#atEnd(name, () => {
      for (const stream of streams.values()) stream?.destroy()
      streams.clear()
    })
    const onOpen = async (id: number, address: string, port: number): Promise<void> => {
      streams.set(id, undefined)
      const stream = await open(address, port).catch(() => undefined)
      stream?.on('error', () => {})
      if (!streams.has(id)) return void stream?.destroy()
      streams.set(id, stream)
      this.#tell('streamOpened', id, stream !== undefined)
    }
    await this.#subscribe(name, 'routeStreams', [addresses], {
      open: (id: number, address: string, port: number) => void onOpen(id, address, port),
      accept: (id: number, sent: SentSocket | undefined) => {
        const stream = streams.get(id)
        streams.delete(id)
        if (stream === undefined || sent === undefined) return void stream?.destroy()
        try {
          splice(this.#own(name, this.#connection.takeSocket(sent)), stream)
        } catch (error) {
          stream.destroy(error as Error)
        }
      }
    }).result
  }

  async makeGate(name: JobName, sandbox: Promise<void>, { onWanted, onBroken }: GateEvents): Promise<FileGate> {
    const { id, result } = this.#subscribe(name, 'makeGate', [], { wanted: onWanted, broken: onBroken })
    void sandbox.then(
      () => this.#tell('gateBegin', id, true),
      () => this.#tell('gateBegin', id, false)
    )
    await Promise.all([sandbox, result])
    // After a refused order, programs would wait for ever.
    const order = (verb: string, ...args: unknown[]): void =>
      void this.call(verb, [id, ...args]).catch(() => this.#connection.listeners.delete(id) && onBroken())
    return {
      hold: async (paths) => {
        const all = [...paths]
        for (let at = 0; at < all.length; at += PATHS_PER_REQUEST)
          await this.call('gateHold', [id, all.slice(at, at + PATHS_PER_REQUEST)])
      },
      release: (path) => order('gateRelease', path),
      refuse: () => order('gateRefuse'),
      open: () => order('gateOpen')
    }
  }

  guardMemory(name: JobName, { reservedMib, unitMib, onEvicted }: MemoryReservation): void {
    const { result } = this.#subscribe(name, 'guardMemory', [reservedMib, unitMib], { evicted: onEvicted })
    // The caller does not wait for the answer, and a job must not run without its guard.
    result.catch(() => this.destroy(name)).catch(() => {})
  }

  async destroy(name: JobName): Promise<void> {
    try {
      await this.call('destroy', [name])
    } finally {
      this.release(name)
    }
  }

  release(name: JobName): void {
    for (const cleanup of this.#cleanups.get(name) ?? []) cleanup()
    this.#cleanups.delete(name)
  }

  #tell(verb: string, ...args: unknown[]): void {
    this.call(verb, args).catch((error: Error) => process.emitWarning(`the monitor refused ${verb}: ${error.message}`))
  }

  /** Calls a verb whose callbacks last as long as the job. */
  #subscribe(name: JobName, verb: string, args: unknown[], on: Listeners): { id: number; result: Promise<void> } {
    const started = this.#connection.start({ verb, device: this.#device, args: [name, ...args] }, on)
    this.#atEnd(name, () => this.#connection.listeners.delete(started.id))
    return started
  }

  #output(name: JobName, sent: SentSocket): Duplex {
    if (sent.handle === undefined) return new PassThrough().end(sent.head)
    const socket = this.#connection.takeSocket(sent)
    // Output that nobody reads would keep the socket open.
    const forget = this.#atEnd(name, () => socket.resume())
    return socket.once('close', forget)
  }

  #own(name: JobName, socket: Socket): Socket {
    const forget = this.#atEnd(name, () => socket.destroy())
    // The end of the job can reset it before `destroy` is answered.
    return socket.once('close', forget).on('error', () => {})
  }

  /** Returns what takes the clean-up back. */
  #atEnd(name: JobName, cleanup: () => void): () => void {
    const cleanups = this.#cleanups.get(name) ?? new Set()
    this.#cleanups.set(name, cleanups.add(cleanup))
    return () => void cleanups.delete(cleanup)
  }
}
