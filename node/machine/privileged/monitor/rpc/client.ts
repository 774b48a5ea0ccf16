/**
 * The RPC client through which a confined node calls privileged operations ("verbs") in its root monitor. `calls.ts`
 * has the other side.
 */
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
const DATA_ONLY_VERBS = [
  ...(['capabilities', 'keepReady', 'createNetwork', 'assignAddresses', 'nameHosts'] as const),
  ...(['setPeers', 'peerStats', 'openPaths', 'switchPath', 'setMtu', 'relay', 'relayedBytes', 'closeRelay'] as const),
  ...(['egressMissing', 'openEgress', 'forbidAddresses', 'egressUsage'] as const),
  ...(['prepareGpu', 'powerProblem', 'limitPower', 'oomKills', 'usage', 'activity', 'diskUsageMib'] as const),
  ...(['attach', 'attachVenv', 'attachWork', 'attachImage', 'attachVolume', 'attachPackages'] as const),
  ...(['attachShared', 'attachLocalPaths', 'raiseReadahead', 'awaitsInput'] as const)
]

/** This many paths of maximum length fit into one request. */
const PATHS_PER_REQUEST = 500

/** Connects to the monitor. Only `device` can be chosen here; the monitor sets all other options. */
export function connectMonitor({ device }: Pick<PrivilegedOptions, 'device'> = {}): PrivilegedAt<'full'> {
  const client = new Client(device === 'none' ? device : undefined)
  const dataOnlyMethods = DATA_ONLY_VERBS.map((verb) => [verb, (...args: unknown[]) => client.call(verb, args)])
  return {
    ...(Object.fromEntries(dataOnlyMethods) as Pick<PrivilegedAt<'full'>, (typeof DATA_ONLY_VERBS)[number]>),
    level: 'full',
    createSandbox: (spec) => client.spawn(spec.name, 'createSandbox', [spec]),
    exec: (name, spec) => client.spawn(name, 'exec', [name, spec], spec.stdin === 'pipe'),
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
  /** Cleanup callbacks to run when each job ends. An open socket would keep the job's network namespace alive. */
  readonly #cleanups = new Map<JobName, Set<() => void>>()

  constructor(device: Request['device']) {
    this.#device = device
  }

  call<T = void>(verb: string, args: unknown[]): Promise<T> {
    return this.#connection.start<T>({ verb, device: this.#device, args }).result
  }

  async spawn(name: JobName, verb: string, args: unknown[], keepsStdin = false): Promise<SandboxProcess> {
    const connection = this.#connection
    const exitStatus = Promise.withResolvers<Awaited<SandboxProcess['exited']>>()
    const { id, result } = connection.start<SentProcess>(
      { verb, device: this.#device, args },
      { exit: exitStatus.resolve }
    )
    const sent = await result
    const stdin =
      sent.stdin.handle === undefined
        ? new PassThrough().resume()
        : connection.takeSocket(sent.stdin, { readable: false })
    stdin.on('error', () => {})
    const exited = connection.keepAlive(exitStatus.promise)
    trackSandboxed(sent.pid, exited)
    void exited.then(() => {
      connection.listeners.delete(id)
      if (!keepsStdin) stdin.destroy()
    })
    const kill = (signal: NodeJS.Signals): void => this.#notify('kill', id, signal)
    return { pid: sent.pid, stdin, ...(sent.stdout && { stdout: this.#outputStream(name, sent.stdout) }), exited, kill }
  }

  async connect(name: JobName, args: unknown[]): Promise<Socket> {
    return this.#trackSocket(name, this.#connection.takeSocket(await this.call('connect', [name, ...args])))
  }

  async listen(name: JobName, args: unknown[]): Promise<Server> {
    const server = this.#connection.takeServer(await this.call('listen', [name, ...args]))
    const unregister = this.#onJobEnd(name, () => server.close())
    return server.once('close', unregister).on('connection', (socket) => this.#trackSocket(name, socket))
  }

  async routeStreams(name: JobName, addresses: readonly string[], open: OpenStream): Promise<void> {
    /** Keyed by stream id. The value is undefined while the stream is being opened. */
    const streams = new Map<number, Duplex | undefined>()
    this.#onJobEnd(name, () => {
      for (const stream of streams.values()) stream?.destroy()
      streams.clear()
    })
    const onOpen = async (id: number, address: string, port: number): Promise<void> => {
      streams.set(id, undefined)
      const stream = await open(address, port).catch(() => undefined)
      stream?.on('error', () => {})
      if (!streams.has(id)) return void stream?.destroy()
      streams.set(id, stream)
      this.#notify('streamOpened', id, stream !== undefined)
    }
    await this.#subscribe(name, 'routeStreams', [addresses], {
      open: (id: number, address: string, port: number) => void onOpen(id, address, port),
      accept: (id: number, sent: SentSocket | undefined) => {
        const stream = streams.get(id)
        streams.delete(id)
        if (stream === undefined || sent === undefined) return void stream?.destroy()
        try {
          splice(this.#trackSocket(name, this.#connection.takeSocket(sent)), stream)
        } catch (error) {
          stream.destroy(error as Error)
        }
      }
    }).result
  }

  async makeGate(name: JobName, sandbox: Promise<void>, { onWanted, onBroken }: GateEvents): Promise<FileGate> {
    const { id, result } = this.#subscribe(name, 'makeGate', [], { wanted: onWanted, broken: onBroken })
    void sandbox.then(
      () => this.#notify('gateBegin', id, true),
      () => this.#notify('gateBegin', id, false)
    )
    await Promise.all([sandbox, result])
    // A file gate blocks programs from opening dataset files until they are downloaded. If the monitor rejects a gate
    // command, report the gate as broken. Otherwise programs would wait forever.
    const sendGateCommand = (verb: string, ...args: unknown[]): void =>
      void this.call(verb, [id, ...args]).catch(() => this.#connection.listeners.delete(id) && onBroken())
    return {
      hold: async (paths) => {
        const all = [...paths]
        for (let offset = 0; offset < all.length; offset += PATHS_PER_REQUEST)
          await this.call('gateHold', [id, all.slice(offset, offset + PATHS_PER_REQUEST)])
      },
      release: (path) => sendGateCommand('gateRelease', path),
      refuse: () => sendGateCommand('gateRefuse'),
      open: () => sendGateCommand('gateOpen')
    }
  }

  guardMemory(name: JobName, { reservedMib, unitMib, onEvicted }: MemoryReservation): void {
    const { result } = this.#subscribe(name, 'guardMemory', [reservedMib, unitMib], { evicted: onEvicted })
    // The caller does not await the response, and a job must not run without its memory guard, so destroy the job on
    // failure.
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

  #notify(verb: string, ...args: unknown[]): void {
    this.call(verb, args).catch((error: Error) => process.emitWarning(`the monitor refused ${verb}: ${error.message}`))
  }

  /** Calls a verb whose callbacks last as long as the job. */
  #subscribe(
    name: JobName,
    verb: string,
    args: unknown[],
    listeners: Listeners
  ): { id: number; result: Promise<void> } {
    const started = this.#connection.start({ verb, device: this.#device, args: [name, ...args] }, listeners)
    this.#onJobEnd(name, () => this.#connection.listeners.delete(started.id))
    return started
  }

  #outputStream(name: JobName, sent: SentSocket): Duplex {
    if (sent.handle === undefined) return new PassThrough().end(sent.head)
    const socket = this.#connection.takeSocket(sent)
    // Output that nobody reads would keep the socket open.
    const unregister = this.#onJobEnd(name, () => socket.resume())
    return socket.once('close', unregister)
  }

  #trackSocket(name: JobName, socket: Socket): Socket {
    const unregister = this.#onJobEnd(name, () => socket.destroy())
    // Ignore errors: the job's teardown can reset the socket before the response to `destroy` arrives.
    return socket.once('close', unregister).on('error', () => {})
  }

  /** Registers a cleanup for the end of a job. Returns a function that unregisters it. */
  #onJobEnd(name: JobName, cleanup: () => void): () => void {
    const cleanups = this.#cleanups.get(name) ?? new Set()
    this.#cleanups.set(name, cleanups.add(cleanup))
    return () => void cleanups.delete(cleanup)
  }
}
