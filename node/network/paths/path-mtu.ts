/**
 * Path MTU discovery with padded pings. VPNs and some home uplinks carry less than 1500 bytes, often without sending an
 * ICMP error: the handshake succeeds, but large packets vanish. So a tunnel starts with a safe MTU, and raises it once
 * larger pings are answered.
 */
import { isIPv6 } from 'node:net'

/** The initial tunnel MTU, which is IPv6's minimum. */
export const SAFE_TUNNEL_MTU = 1280

/** The IP packet sizes to probe: jumbo frames, Ethernet, and tunneled links. */
const PROBE_SIZES = [9000, 1500, 1400]
/** How many rounds of pings are sent if none gets a pong, and the delay between rounds. */
const MAX_ROUNDS = 3
const ROUND_INTERVAL_MS = 300

/** WireGuard's maximum overhead: the IPv6, UDP and WireGuard headers. */
const OVERHEAD_BYTES = 80

/**
 * A path's MTU can shrink silently. So every third ping is followed by a full-size one, and the path is measured again
 * after two of those are lost.
 */
const LARGE_PING_EVERY = 3
const LARGE_PINGS_MISSED = 2

export function tunnelMtu(pathMtu: number): number {
  return Math.max(SAFE_TUNNEL_MTU, pathMtu - OVERHEAD_BYTES)
}

/** Tracks the MTU of one path. */
export class PathMtu {
  readonly #address: string
  readonly #ping: (bytes: number, onPong: () => void) => void
  readonly #onChange: () => void
  /**
   * The largest IP packet that is known to pass, in bytes. 0 if no probed size passed, and undefined until measured.
   */
  packetBytes: number | undefined
  #isMeasured = false
  /** Large pings since the last one that was answered. */
  #missed = 0
  #timer: NodeJS.Timeout | undefined

  /** @param ping sends a datagram with this many bytes after its UDP header */
  constructor(address: string, ping: (bytes: number, onPong: () => void) => void, onChange: () => void) {
    this.#address = address
    this.#ping = ping
    this.#onChange = onChange
  }

  /** Starts the measurement at the path's first pong. */
  onAnswer(): void {
    if (!this.#isMeasured) this.#measure()
  }

  /** Called after each ping on the active path, with its sequence number. */
  onPing(seq: number): void {
    const { packetBytes = 0 } = this
    if (packetBytes === 0 || seq % LARGE_PING_EVERY !== 0) return
    if (this.#missed === LARGE_PINGS_MISSED) return this.#measure()
    this.#missed++
    this.#pingSized(packetBytes, () => {
      this.#missed = 0
    })
  }

  stop(): void {
    clearTimeout(this.#timer)
  }

  #measure(): void {
    this.#isMeasured = true
    this.#missed = 0
    let best = 0
    let isOver = false
    const onPong = (size: number): void => {
      best = Math.max(best, size)
      // Accept late pongs, such as from a member that is busy starting Ray. Otherwise the MTU would stay low forever.
      if (isOver) this.#set(best)
    }
    const probeAllSizes = (triesLeft: number): void => {
      isOver = best > 0 || triesLeft === 0
      if (isOver) return this.#set(best)
      for (const size of PROBE_SIZES) this.#pingSized(size, () => onPong(size))
      this.#timer = setTimeout(probeAllSizes, ROUND_INTERVAL_MS, triesLeft - 1)
    }
    probeAllSizes(MAX_ROUNDS)
  }

  #set(packetBytes: number): void {
    if (packetBytes === this.packetBytes) return
    this.packetBytes = packetBytes
    this.#onChange()
  }

  /** Sends a ping that makes an IP packet of this size. */
  #pingSized(size: number, onPong: () => void): void {
    this.#ping(size - (isIPv6(this.#address) ? 48 : 28), onPong)
  }
}
