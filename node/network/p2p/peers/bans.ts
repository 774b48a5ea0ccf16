/** Bans peers that break the rules, for a time that doubles with each ban. */
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { RecentMap } from '../../../core/recent-map.ts'

export interface BansOptions {
  monoMs?: () => number
  /** Called for each ban, to close the peer's connections. */
  onBan?: (peer: PeerId, ms: number, reason: string) => void
  /**
   * Number of offences within a minute that lead to a ban.
   * @default 10
   */
  strikes?: number
}

export type Bans = ReturnType<typeof createBans>

interface Entry {
  strikes: number[]
  bans: number
  until: number
}

/** Length of the first ban. Each further one is twice as long, up to `MAX_BAN_MS`. */
const FIRST_BAN_MS = 15_000
const MAX_BAN_MS = 3_600_000
/** Offences that are older do not count. */
const WINDOW_MS = 60_000
/** Bounded, because an attacker can create peer IDs for free. */
const MAX_ENTRIES = 4096

/** Bans last from 15 s to an hour. A peer's record is reset after an hour without an offence. */
export function createBans(options: BansOptions = {}) {
  const { monoMs = () => performance.now(), onBan, strikes: maxStrikes = 10 } = options
  const entries = new RecentMap<PeerId, Entry>(MAX_ENTRIES)
  const isBanned = (peer: PeerId): boolean => (entries.get(peer)?.until ?? 0) > monoMs()

  return {
    isBanned,
    list: () => [...entries.keys()].filter(isBanned),
    /** Lifts all bans but keeps their counts. Used when every peer is banned, which suggests a local fault. */
    lift: (): void => {
      for (const entry of entries.values()) entry.until = 0
    },
    /** Counts an offence, which may lead to a ban. Returns whether the peer is banned now. */
    strike: (peer: PeerId, reason: string): boolean => {
      const now = monoMs()
      const previous = entries.get(peer)
      const forgiven =
        previous === undefined || now - Math.max(previous.until, previous.strikes.at(-1) ?? 0) > MAX_BAN_MS
      const entry = forgiven ? { strikes: [], bans: 0, until: 0 } : previous
      entries.set(peer, entry)
      if (entry.until > now) return true
      entry.strikes = [...entry.strikes.filter((at) => now - at < WINDOW_MS), now]
      if (entry.strikes.length < maxStrikes) return false
      const ms = Math.min(MAX_BAN_MS, FIRST_BAN_MS * 2 ** entry.bans)
      entry.strikes = []
      entry.bans += 1
      entry.until = now + ms
      onBan?.(peer, ms, reason)
      return true
    }
  }
}
