/**
 * Records in the requester's event log the network paths that the members of its jobs report. Members discard their
 * path data when their leases end, and may go offline.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import type { EventLog, LogEvent } from '../../core/events/events.ts'
import { UnreachableError } from '../../network/p2p/errors.ts'
import { type PairView, usedCandidate } from '../../network/paths/view.ts'
import type { TransferClient } from '../../files/transfer/client.ts'

const RETRY_MS = 500
const MAX_RETRY_MS = 30_000
/** Consecutive failures after which requests to a member stop. An unreachable member is retried without limit. */
const MAX_TRIES = 8
/** How long after an attempt's end to wait for its members' final reports. */
const GRACE_MS = 10_000
/** The maximum number of events per member and attempt. Further path changes are kept only in memory. */
const MAX_EVENTS = 200
/** After these, an attempt may have members that are not followed yet. */
const MEMBER_EVENTS = ['job:committed', 'job:resumed', 'job:member-added', 'job:member-joined']

export interface PathFollowerOptions {
  client: Pick<TransferClient, 'followPaths'>
  events: Pick<EventLog, 'subscribe' | 'emit'>
  stateOf: () => PeerState
}

/**
 * The paths that one member has reported, keyed by the member at the other end. `isWritten` and `written` track what is
 * in the event log.
 */
interface MemberPaths {
  pairs: Map<PeerId, { pair: PairView; isWritten: boolean }>
  written: number
}

interface Attempt {
  job: JobId
  attempt: number
  members: PeerId[]
  /** The members that are being followed. */
  streams: Set<PeerId>
  reported: Map<PeerId, MemberPaths>
  stop: AbortController
}

export class PathFollower {
  #options: PathFollowerOptions
  #attempts = new Map<string, Attempt>()
  #unsubscribe: () => void

  constructor(options: PathFollowerOptions) {
    this.#options = options
    this.#unsubscribe = options.events.subscribe((event) => this.#onEvent(event))
  }

  stop(): void {
    this.#unsubscribe()
    for (const { stop } of this.#attempts.values()) stop.abort()
  }

  /** The current paths of a running attempt. Their metrics are newer than those in the event log. */
  latest(job: JobId, attempt: number): Array<{ peer: PeerId; pair: PairView }> {
    const reported = this.#attempts.get(`${job}/${attempt}`)?.reported ?? new Map<PeerId, MemberPaths>()
    return [...reported].flatMap(([peer, { pairs }]) => [...pairs.values()].map(({ pair }) => ({ peer, pair })))
  }

  #onEvent({ event, job, attempt }: LogEvent): void {
    if (job === undefined || attempt === undefined) return
    if (MEMBER_EVENTS.includes(event)) this.#begin(job, attempt)
    if (event === 'job:ended' || event === 'job:attempt-failed' || event === 'job:attempt-lost')
      setTimeout(() => this.#attempts.get(`${job}/${attempt}`)?.stop.abort(), GRACE_MS).unref()
  }

  #begin(job: JobId, attempt: number): void {
    const key = `${job}/${attempt}`
    const gang = this.#options.stateOf().requester.jobs[job]?.gangs[attempt]
    const members = gang?.members.map(({ peer }) => peer) ?? []
    if (members.length < 2) return
    const followed: Attempt = this.#attempts.get(key) ?? {
      job,
      attempt,
      members,
      streams: new Set(),
      reported: new Map(),
      stop: new AbortController()
    }
    followed.members = members
    this.#attempts.set(key, followed)
    for (const member of members.filter((peer) => !followed.streams.has(peer) && !gang?.lost?.[peer])) {
      followed.streams.add(member)
      void this.#follow(followed, member).then(() => {
        followed.streams.delete(member)
        if (followed.streams.size === 0) this.#attempts.delete(key)
      })
    }
  }

  async #follow(followed: Attempt, member: PeerId): Promise<void> {
    const { job, attempt, stop } = followed
    const reported: MemberPaths = { pairs: new Map(), written: 0 }
    followed.reported.set(member, reported)
    for (let tries = 0; !stop.signal.aborted; tries++) {
      try {
        for await (const pairs of this.#options.client.followPaths(member, job, attempt, stop.signal)) {
          tries = 0
          for (const pair of pairs) this.#update(followed, member, reported, pair)
        }
        break
      } catch (error) {
        if (tries + 1 >= MAX_TRIES && !(error instanceof UnreachableError)) break
      }
      await delay(Math.min(MAX_RETRY_MS, RETRY_MS * 2 ** tries), undefined, { signal: stop.signal }).catch(() => {})
    }
    // Flush the final metrics that have not been logged yet.
    for (const { pair, isWritten } of reported.pairs.values()) if (!isWritten) this.#write(followed, member, pair)
  }

  /** Updates a pair. Only a change of path or bandwidth is logged at once, since the RTT changes constantly. */
  #update(followed: Attempt, member: PeerId, reported: MemberPaths, pair: PairView): void {
    if (!followed.members.includes(pair.peer) || pair.peer === member) return
    const previous = reported.pairs.get(pair.peer)?.pair
    const isFirstSearch = previous === undefined && pair.state === 'searching'
    const isNew = pathKey(previous) !== pathKey(pair) && !isFirstSearch && reported.written < MAX_EVENTS
    reported.pairs.set(pair.peer, { pair, isWritten: isNew })
    if (!isNew) return
    reported.written += 1
    this.#write(followed, member, pair)
  }

  #write(followed: Attempt, member: PeerId, view: PairView): void {
    const { peer: other, used, ...pair } = view
    const { kind, rttMs, relay, relayName } = usedCandidate(view) ?? {}
    this.#emit(followed, member, { event: 'network:path', other, kind, rttMs, relay, relayName, used, ...pair })
  }

  #emit({ job, attempt }: Attempt, peer: PeerId, event: SwarmEvent): void {
    this.#options.events.emit({ ...event, job, attempt, peer })
  }
}

function pathKey(pair: PairView | undefined): string {
  if (pair === undefined) return ''
  const { kind, address, port, relay } = usedCandidate(pair) ?? {}
  return JSON.stringify([pair.state, kind, address, port, relay, pair.receiveMbps])
}
