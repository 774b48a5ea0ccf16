/**
 * The monitor's side of the RPC methods ("verbs") that take callbacks or return live objects such as sockets.
 * `client.ts` has the other side.
 */
import type { Server, Socket } from 'node:net'
import type { Duplex, Readable, Writable } from 'node:stream'
import { PrivilegedError } from '../../error.ts'
import { AwakeTimer, HELPER_TIMEOUT_MS } from '../../host/awake.ts'
import { SleepInhibitor } from '../../host/sleep-inhibitor.ts'
import { hasJobFiles, syncDeletions } from '../../levels/job-files.ts'
import type { PrivilegedOptions } from '../../jobs.ts'
import type { FileGate } from '../../mounts/gate.ts'
import { RemoteStream } from '../../network/stream-routes.ts'
import type { SandboxProcess } from '../../verbs.ts'
import type { ResponseChannel } from './answers.ts'
import type { SandboxVariants } from './variants.ts'
import type { Request, SentProcess, SentSocket } from './wire.ts'

/**
 * How long a transferred connection still appears open here, so that a SYN retransmitted before the transfer is
 * recognised as a duplicate.
 */
const SOCKET_LINGER_MS = 5_000

/** A job's file gate, which blocks its programs from opening dataset files until they are downloaded. */
interface GateEntry {
  job: unknown
  sandbox: PromiseWithResolvers<void>
  gate?: FileGate
}

export class RpcCalls {
  readonly #variants: SandboxVariants
  readonly #responses: ResponseChannel
  readonly #options: PrivilegedOptions
  /** Keyed by the id of the request that started the process. */
  readonly #processes = new Map<unknown, SandboxProcess>()
  readonly #gates = new Map<unknown, GateEntry>()
  /** Resolvers for the streams that the node has been asked to open. */
  readonly #pendingStreams = new Map<unknown, (isOpen: boolean) => void>()
  readonly #sleepInhibitor = new SleepInhibitor()
  #lastStreamId = 0

  constructor(variants: SandboxVariants, responses: ResponseChannel, options: PrivilegedOptions) {
    this.#variants = variants
    this.#responses = responses
    this.#options = options
  }

  /** The casts of arguments are safe because the verbs, and the objects that they return, check them. */
  async run(request: Request): Promise<unknown> {
    const { id, verb, args } = request
    const [first, second] = args
    const call = (callArgs = args): Promise<unknown> => this.#variants.call({ ...request, args: callArgs })
    switch (verb) {
      case 'createSandbox':
      case 'exec':
      case 'build':
        return this.#transferProcess(id, (await call()) as SandboxProcess)
      case 'kill':
        return this.#processes.get(first)?.kill(second as NodeJS.Signals)
      case 'connect':
        return this.#transferSocket((await call()) as Socket)
      case 'listen':
        return this.#responses.moveServer((await call()) as Server)
      case 'routeStreams':
        return await call([first, second, (address: string, port: number) => this.#openStream(id, address, port)])
      case 'streamOpened':
        return this.#pendingStreams.get(first)?.(second === true)
      case 'guardMemory': {
        const onEvicted = (usedMib: number): void => this.#emit(id, 'evicted', usedMib)
        return await call([first, { reservedMib: second, unitMib: args[2], onEvicted }])
      }
      case 'makeGate':
        return await this.#makeGate(request)
      case 'gateBegin':
        return second === true ? this.#gates.get(first)?.sandbox.resolve() : this.#dropGate(first)
      case 'gateHold':
        return await this.#gate(first).hold(second as string[])
      case 'gateRelease':
        return this.#gate(first).release(second as string)
      case 'gateRefuse':
        return this.#gate(first).refuse()
      case 'gateOpen':
        return this.#gate(first).open()
      case 'destroy':
        await call()
        for (const [key, { job }] of this.#gates) if (job === first) this.#dropGate(key)
        return undefined
      case 'hasJobFiles':
        return hasJobFiles(this.#options.stateDir, first)
      case 'syncDeletions':
        return await syncDeletions(this.#options.stateDir)
      case 'inhibitSleep':
        return await this.#sleepInhibitor.set(first === true)
      default:
        return await call()
    }
  }

  /** Fails everything that is still waiting for the node, and lets the machine sleep again. */
  close(): void {
    void this.#sleepInhibitor.set(false)
    for (const id of this.#gates.keys()) this.#dropGate(id)
    for (const settle of this.#pendingStreams.values()) settle(false)
  }

  #emit(id: number, event: string, ...args: unknown[]): void {
    void this.#responses.send({ type: 'event', id, event, args })
  }

  #transferSocket(stream: Readable | Writable): SentSocket {
    const sent = this.#responses.moveSocket(stream)
    stream.destroy()
    return sent
  }

  #transferProcess(id: number, child: SandboxProcess): SentProcess {
    const { pid, stdin, stdout, exited } = child
    this.#processes.set(id, child)
    void exited.then((exitStatus) => {
      this.#processes.delete(id)
      this.#emit(id, 'exit', exitStatus)
    })
    return { pid, stdin: this.#transferSocket(stdin), stdout: stdout && this.#transferSocket(stdout) }
  }

  /** The node keeps its stream and receives the job's socket, so no data passes through root. */
  async #openStream(id: number, address: string, port: number): Promise<Duplex> {
    const streamId = ++this.#lastStreamId
    const { promise, resolve } = Promise.withResolvers<boolean>()
    using _ = new AwakeTimer(() => resolve(false), HELPER_TIMEOUT_MS)
    this.#pendingStreams.set(streamId, resolve)
    this.#emit(id, 'open', streamId, address, port)
    const isOpen = await promise
    this.#pendingStreams.delete(streamId)
    const drop = (): void => this.#emit(id, 'accept', streamId, undefined)
    if (!isOpen) {
      drop()
      throw new PrivilegedError('connect-failed', `the node has opened no stream to ${address} port ${port}`)
    }
    return new RemoteStream((socket) => {
      this.#emit(id, 'accept', streamId, this.#responses.moveSocket(socket))
      setTimeout(() => socket.destroy(), SOCKET_LINGER_MS).unref()
    }).once('close', drop)
  }

  async #makeGate(request: Request): Promise<void> {
    const { id, args } = request
    const entry: GateEntry = { job: args[0], sandbox: Promise.withResolvers() }
    entry.sandbox.promise.catch(() => {})
    this.#gates.set(id, entry)
    const events = {
      onWanted: (path: string) => this.#emit(id, 'wanted', path),
      onBroken: () => this.#emit(id, 'broken')
    }
    try {
      const gate = await this.#variants.call({ ...request, args: [entry.job, entry.sandbox.promise, events] })
      entry.gate = gate as FileGate
    } catch (error) {
      this.#dropGate(id)
      throw error
    }
  }

  #gate(id: unknown): FileGate {
    const gate = this.#gates.get(id)?.gate
    if (gate === undefined)
      throw new PrivilegedError('gate-failed', 'programs cannot wait for files: the job has ended')
    return gate
  }

  #dropGate(id: unknown): void {
    this.#gates.get(id)?.sandbox.reject(new PrivilegedError('no-sandbox', 'the job has no sandbox'))
    this.#gates.delete(id)
  }
}
