/**
 * Intercepts a job's TCP connections to members that have no tunnel. Their addresses are routed to the job's own
 * namespace, where nftables holds back each SYN (`syn.py`) until a stream to the member is open. Only then does
 * `tproxy` pass it to the node's listener. So a closed port refuses the connection, which programs that wait for a
 * server rely on.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import type { AddressInfo, Server, Socket } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { Duplex, type Readable } from 'node:stream'
import { PrivilegedError } from '../error.ts'
import { AwakeTimer, HELPER_TIMEOUT_MS } from '../host/awake.ts'
import { lastLines, tool, TOOL_ENVIRONMENT } from '../host/command.ts'
import { nsenterNetworkArgs, type Names, TUNNEL_LINK } from '../names.ts'
import type { OpenStream } from '../verbs.ts'
import type { ShellCommand } from './net-shell.ts'
import { splice } from './splice.ts'

const TABLE = 'swarm_streams'
const LOG_GROUP = 1
const Mark = { accept: 1, refuse: 2 } as const
/** How long an open stream waits for its connection. The program may have given up meanwhile. */
const ACCEPT_TIMEOUT_MS = 10_000

/** A connection attempt, tracked from its first SYN. */
interface ConnectionAttempt {
  sequence: number
  /** Set while the open stream waits for the connection. */
  accept?: (socket: Socket) => void
}

/** A placeholder for a stream in another process, which takes the socket and splices the two itself. */
export class RemoteStream extends Duplex {
  readonly handOver: (socket: Socket) => void

  constructor(handOver: (socket: Socket) => void) {
    super()
    this.handOver = handOver
  }
}

export class StreamRoutes {
  readonly #helper: ChildProcess
  readonly #port: number
  readonly #ready = Promise.withResolvers<void>()
  readonly #ended = Promise.withResolvers<void>()
  readonly #attempts = new Map<string, ConnectionAttempt>()
  #addresses: readonly string[] = []
  #openStream: OpenStream | undefined

  /** @param listener on 127.0.0.1 in the namespace. The caller closes it and its connections. */
  constructor(names: Names, listener: Server) {
    this.#port = (listener.address() as AddressInfo).port
    listener.on('connection', (socket) => this.#onConnection(socket)).on('error', () => {})
    const python = [tool('python3'), '-I', '-S', join(import.meta.dirname, 'syn.py'), String(LOG_GROUP)]
    this.#helper = spawn(tool('nsenter'), [...nsenterNetworkArgs(names), '--', ...python], {
      cwd: '/',
      env: TOOL_ENVIRONMENT,
      detached: true,
      // Node has no public API to set IP_TRANSPARENT or to get a listener's descriptor.
      stdio: ['pipe', 'pipe', 'pipe', (Reflect.get(listener, '_handle') as { fd: number }).fd]
    })
    let output = ''
    this.#helper.stderr?.on('data', (text) => (output += text))
    this.#helper.stdin?.on('error', () => {})
    const onEnd = (): void => {
      this.#fail(lastLines(output))
      this.#ended.resolve()
    }
    this.#helper.once('error', onEnd).once('close', onEnd)
    createInterface({ input: this.#helper.stdout as Readable }).on('line', (line) => {
      if (line === 'ready') this.#ready.resolve()
      else void this.#onSyn(line)
    })
  }

  /** Replaces the set of intercepted addresses. Returns the commands that put this into effect in the namespace. */
  async change(meshAddress: string, addresses: readonly string[], openStream: OpenStream): Promise<ShellCommand[]> {
    using _ = new AwakeTimer(() => this.#fail('no answer'), HELPER_TIMEOUT_MS)
    await this.#ready.promise
    const removedAddresses = this.#addresses.filter((address) => !addresses.includes(address))
    this.#addresses = [...addresses]
    this.#openStream = openStream
    const ip = (lines: string[]): ShellCommand[] =>
      lines.length === 0 ? [] : [{ argv: ['ip', '-batch', '-'], input: lines.join('\n') }]
    // The order matters: a route without its nft rule would lead to the job's own listeners.
    return [
      ...ip(removedAddresses.map((address) => `route del local ${address} dev ${TUNNEL_LINK}`)),
      { argv: ['nft', '-f', '-'], input: rules(addresses, this.#port) },
      ...ip(addresses.map((address) => `route replace local ${address} dev ${TUNNEL_LINK} src ${meshAddress}`))
    ]
  }

  async close(): Promise<void> {
    this.#helper.kill('SIGKILL')
    await this.#ended.promise
  }

  #fail(cause: string): void {
    this.#ready.reject(new PrivilegedError('tool-failed', `cannot catch the job's connections: ${cause}`))
  }

  async #onSyn(hex: string): Promise<void> {
    const packet = Buffer.from(hex, 'hex')
    const tcp = packet.subarray(((packet[0] ?? 0) & 15) * 4)
    if (tcp.length < 20) return
    const address = packet.subarray(16, 20).join('.')
    const port = tcp.readUInt16BE(2)
    const sequence = tcp.readUInt32BE(4)
    const key = [packet.subarray(12, 16).join('.'), tcp.readUInt16BE(0), address, port].join()
    const resend = (mark: number): void => void this.#helper.stdin?.write(`${mark} ${hex}\n`)
    const existing = this.#attempts.get(key)
    if (existing?.sequence === sequence) return existing.accept && resend(Mark.accept)
    const attempt: ConnectionAttempt = { sequence }
    this.#attempts.set(key, attempt)
    const forget = (): void => void (this.#attempts.get(key) === attempt && this.#attempts.delete(key))
    const stream = await this.#openStream?.(address, port).catch(() => undefined)
    if (stream === undefined) forget()
    else awaitConnection(attempt, stream, forget)
    resend(stream === undefined ? Mark.refuse : Mark.accept)
  }

  #onConnection(socket: Socket): void {
    socket.on('error', () => {})
    const key = [socket.remoteAddress, socket.remotePort, socket.localAddress, socket.localPort].join()
    const accept = this.#attempts.get(key)?.accept
    if (accept === undefined) socket.resetAndDestroy()
    else accept(socket)
  }
}

function awaitConnection(attempt: ConnectionAttempt, stream: Duplex, forget: () => void): void {
  stream.on('error', () => {})
  const timer = setTimeout(() => {
    stream.destroy()
    forget()
  }, ACCEPT_TIMEOUT_MS).unref()
  attempt.accept = (socket) => {
    attempt.accept = undefined
    clearTimeout(timer)
    socket.once('close', forget)
    if (stream instanceof RemoteStream) stream.handOver(socket)
    else splice(socket, stream)
  }
}

function rules(addresses: readonly string[], port: number): string {
  const removal = `table ip ${TABLE}\ndelete table ip ${TABLE}\n`
  if (addresses.length === 0) return removal
  return `${removal}table ip ${TABLE} {
  chain prerouting {
    type filter hook prerouting priority -150; policy accept;
    meta mark ${Mark.accept} meta l4proto tcp tproxy to 127.0.0.1:${port} accept
    meta mark ${Mark.accept} meta mark set ${Mark.refuse}
  }
  chain input {
    type filter hook input priority -10; policy accept;
    ip daddr != { ${addresses.join(', ')} } accept
    iif != lo drop
    meta l4proto != tcp reject
    tcp flags & (syn | ack) != syn accept
    meta mark ${Mark.accept} accept
    meta mark ${Mark.refuse} reject with tcp reset
    log group ${LOG_GROUP} queue-threshold 1 drop
  }
}
`
}
