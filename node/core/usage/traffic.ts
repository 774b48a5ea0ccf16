/**
 * Meters this machine's monthly Swarm traffic: jobs, relays, files and models combined, as a home connection's data cap
 * would count it.
 */
import { subscribe } from 'node:diagnostics_channel'
import type { ClientRequest } from 'node:http'
import type { Socket } from 'node:net'
import { readState, writeState } from '../state/state-files.ts'
import type { Stored } from '../state/schemas.ts'

/** Bytes from closed sockets, and from `countTraffic`. */
let countedBytes = 0
/**
 * This process's open sockets, each mapped to whether it is remote. That is stored because a closed socket loses its
 * address.
 */
const sockets = new Map<Socket, boolean>()

/** Counts traffic that did not pass through a TCP socket of this process. */
export function countTraffic(bytes: number): void {
  countedBytes += bytes
}

/** Loopback and job mesh addresses. Mesh traffic is counted at its tunnel or stream instead. */
const isLocal = (address = ''): boolean =>
  address === '' || /^(?:::ffff:)?(?:127|100\.64\.(?:0|255))\.|^::1$/.test(address)

/** Counts a socket's traffic, unless it is local. */
export function followSocket(socket: Socket): void {
  if (sockets.has(socket)) return
  const updateIsRemote = (): void => void sockets.set(socket, !isLocal(socket.remoteAddress))
  updateIsRemote()
  socket.once('connect', updateIsRemote)
  socket.once('close', () => {
    if (sockets.get(socket) === true) countedBytes += socket.bytesRead + socket.bytesWritten
    sockets.delete(socket)
  })
}

/** Counts all connections that this process opens or accepts from now on. */
function followSockets(): void {
  for (const name of ['net.client.socket', 'net.server.socket'])
    subscribe(name, (message) => followSocket((message as { socket: Socket }).socket))
  // Outgoing TLS sockets, such as those to a model hub, are not published on any other diagnostics channel.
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
  /** Persists the count across restarts. */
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
  /** This month's bytes, as of the last update. */
  #used: number
  #lastTotal: number

  constructor(options: MonthlyTrafficOptions) {
    this.#options = { total: processBytes, ...options }
    if (options.total === undefined && options.limitBytes > 0) followSockets()
    this.#lastTotal = this.#options.total()
    this.#month = monthOf(options.now())
    this.#used = readUsedBytes(options.file, this.#month)
  }

  /** Bytes of this month. */
  get usedBytes(): number {
    const { total, now } = this.#options
    const bytes = total()
    const month = monthOf(now())
    this.#used = (month === this.#month ? this.#used : 0) + Math.max(0, bytes - this.#lastTotal)
    this.#month = month
    this.#lastTotal = bytes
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

  /** Why the machine accepts no jobs, as a clause for a message. Undefined while the limit is not reached. */
  get reason(): string | undefined {
    const gib = Math.round(this.#options.limitBytes / 2 ** 30)
    return this.isUsedUp
      ? `its monthly traffic limit of ${gib} GiB is used up; it is offered again on the first of next month`
      : undefined
  }

  /** Persists the count. A crash loses the traffic since the last save. */
  save(): void {
    const { file, limitBytes } = this.#options
    if (limitBytes === 0) return
    const usedBytes = this.usedBytes
    try {
      writeState(file, { month: this.#month, usedBytes })
    } catch {
      // Safe to ignore: a machine with a full disk is not offered anyway.
    }
  }
}

function monthOf(at: number): string {
  const date = new Date(at)
  return `${date.getFullYear()}-${String(date.getMonth() + 1).padStart(2, '0')}`
}

function readUsedBytes(file: string, month: string): number {
  const saved = readState<Stored<'traffic'>>(file, 'traffic.json')
  return saved?.month === month ? saved.usedBytes : 0
}
