/**
 * How much this machine has exchanged with others for Swarm in a month: jobs, relays, files and models together, as the limit of
 * a household's line counts it.
 */
import { subscribe } from 'node:diagnostics_channel'
import type { ClientRequest } from 'node:http'
import type { Socket } from 'node:net'
import { replaceFileSync } from '../disk/replace-file.ts'
import { readJsonSync } from '../text/json.ts'

/** What is counted where it happens, since this process has no TCP socket for it. */
let countedBytes = 0
/** Open connections of this process, with whether they lead to another machine: a closed socket forgets that. */
const sockets = new Map<Socket, boolean>()

/** Counts bytes that went another way than over a TCP socket of this process. */
export function countTraffic(bytes: number): void {
  countedBytes += bytes
}

/** What goes to an address of a job's mesh is counted at its tunnel or stream. */
const isLocal = (address = ''): boolean =>
  address === '' || /^(?:::ffff:)?(?:127|100\.64\.(?:0|255))\.|^::1$/.test(address)

/** Counts a connection, unless it stays on this machine. */
export function followSocket(socket: Socket): void {
  if (sockets.has(socket)) return
  const look = (): void => void sockets.set(socket, !isLocal(socket.remoteAddress))
  look()
  socket.once('connect', look)
  socket.once('close', () => {
    if (sockets.get(socket) === true) countedBytes += socket.bytesRead + socket.bytesWritten
    sockets.delete(socket)
  })
}

/** Counts all connections that this process makes or takes from now on. */
function followSockets(): void {
  for (const name of ['net.client.socket', 'net.server.socket'])
    subscribe(name, (message) => followSocket((message as { socket: Socket }).socket))
  // Those with TLS, as to a hub of models, are told of nowhere else.
  subscribe('http.client.response.finish', (message) => {
    const { socket } = (message as { request: ClientRequest }).request
    if (socket !== null) followSocket(socket)
  })
}

function processBytes(): number {
  return [...sockets]
    .filter(([, isRemote]) => isRemote)
    .reduce((sum, [{ bytesRead, bytesWritten }]) => sum + bytesRead + bytesWritten, countedBytes)
}

export interface MonthlyTrafficOptions {
  /** Keeps the count over restarts. */
  file: string
  /** 0: no limit. */
  limitBytes: number
  /** Wall clock, ms. */
  now: () => number
  /** All bytes of this process so far. Replaced in tests. */
  total?: () => number
}

export class MonthlyTraffic {
  readonly #options: Required<MonthlyTrafficOptions>
  #month: string
  /** Bytes of this month until the last look. */
  #used: number
  #before: number

  constructor(options: MonthlyTrafficOptions) {
    this.#options = { total: processBytes, ...options }
    if (options.total === undefined && options.limitBytes > 0) followSockets()
    this.#before = this.#options.total()
    this.#month = monthOf(options.now())
    this.#used = read(options.file, this.#month)
  }

  /** Bytes of this month. */
  get usedBytes(): number {
    const { total, now } = this.#options
    const bytes = total()
    const month = monthOf(now())
    this.#used = (month === this.#month ? this.#used : 0) + Math.max(0, bytes - this.#before)
    this.#month = month
    this.#before = bytes
    return this.#used
  }

  get leftBytes(): number {
    const { limitBytes } = this.#options
    return limitBytes > 0 ? limitBytes - this.usedBytes : Infinity
  }

  get isUsedUp(): boolean {
    const { limitBytes } = this.#options
    return limitBytes > 0 && this.usedBytes >= limitBytes
  }

  /** Why the machine takes no jobs, as the end of a sentence. Undefined while there is something left. */
  get reason(): string | undefined {
    const gib = Math.round(this.#options.limitBytes / 2 ** 30)
    return this.isUsedUp
      ? `its monthly traffic limit of ${gib} GiB is used up; it is offered again on the first of next month`
      : undefined
  }

  /** Writes the count down. A crash loses what came since the last time. */
  save(): void {
    const { file, limitBytes } = this.#options
    if (limitBytes === 0) return
    const usedBytes = this.usedBytes
    try {
      replaceFileSync(file, `${JSON.stringify({ month: this.#month, usedBytes })}\n`)
    } catch {
      // A full disk keeps the machine from being offered anyway.
    }
  }
}

function monthOf(at: number): string {
  const date = new Date(at)
  return `${date.getFullYear()}-${String(date.getMonth() + 1).padStart(2, '0')}`
}

function read(file: string, month: string): number {
  const saved = readJsonSync<{ month?: string; usedBytes?: number }>(file)
  return saved?.month === month ? (saved.usedBytes ?? 0) : 0
}
