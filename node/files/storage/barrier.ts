/**
 * The barrier at which the savers of a job's members take each step of a backup together, and exchange a value. The
 * lead serves it, and `_swarm_saving/barrier.py` is the client. A round begins with `ready`, and ends when any of its
 * members is ready for the next.
 */
import * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { JobApiRefusal, type JobApiRoute, jsonOf, reply } from '../job-api/route.ts'

export const BARRIER_PATH = '/saved-barrier'
const FIRST_STEP = 'ready'
const LEFT = 'left'
/** A member that wants to wait longer asks again. */
const WAIT_MS = 2_000
/** How long a member's word holds that it has written nothing. Noticing its crash takes ten seconds. */
const BLANK_FOR_MS = 20_000
const MAX_ARRIVAL_BYTES = 1 << 20
const MAX_MEMBERS = 256

const Arrival = z.object({ peer: z.string().max(100), round: z.int(), step: z.string(), value: z.unknown() })
type Arrival = z.infer<typeof Arrival>
const ScanReport = z.object({ is_blank: z.boolean() })

interface Release {
  round: number
  values: unknown[]
  /** The workers whose files the lead has collected. */
  drained: PeerId[]
}

export class Barrier {
  /** A worker that is added counts from its first arrival, since it may prepare for minutes. */
  readonly #expected: Set<PeerId>
  readonly #added = new Set<PeerId>()
  readonly #drained = new Set<PeerId>()
  /** No round begins without these members, and they will not come. */
  readonly #left = new Set<PeerId>()
  readonly #waiting = new Map<PeerId, Arrival & PromiseWithResolvers<Release>>()
  readonly #blankUntilMs = new Map<PeerId, number>()
  #inRound = new Set<PeerId>()
  #round = 0

  readonly route: JobApiRoute = {
    prefix: BARRIER_PATH,
    maxRequests: MAX_MEMBERS,
    handle: async (request, response) => {
      const { data } = Arrival.safeParse(await jsonOf(request, MAX_ARRIVAL_BYTES))
      if (data === undefined) throw new JobApiRefusal(400, 'the body needs `peer`, `round` and `step`')
      reply(response, 200, await this.arrive(data))
    }
  }

  constructor(members: readonly PeerId[]) {
    this.#expected = new Set(members)
  }

  /** Rejects with `JobApiRefusal`: 408 if the others are late, 409 if the round is over, and 410 if none follows. */
  async arrive(arrival: Arrival): Promise<Release> {
    const { peer, round, step } = arrival
    if (this.#added.delete(peer)) this.#expected.add(peer)
    if (step === LEFT) this.leave(peer)
    if (step === FIRST_STEP && this.#inRound.has(peer)) this.#endRound()
    if (!this.#expected.has(peer) || this.#left.size > 0) throw new JobApiRefusal(410, 'a member has left')
    if (step !== FIRST_STEP && !(round === this.#round && this.#inRound.has(peer))) throw abandoned()
    const { data: scan } = ScanReport.safeParse(arrival.value)
    if (scan !== undefined) this.#blankUntilMs.set(peer, scan.is_blank ? performance.now() + BLANK_FOR_MS : 0)
    const waiter = { ...arrival, ...Promise.withResolvers<Release>() }
    this.#waiting.get(peer)?.reject(abandoned())
    this.#waiting.set(peer, waiter)
    using _ = setTimeout(() => {
      this.#waiting.delete(peer)
      waiter.reject(new JobApiRefusal(408, 'not all members have come this far'))
    }, WAIT_MS)
    this.#release(step)
    return await waiter.promise
  }

  add(peer: PeerId): void {
    this.#added.add(peer)
    this.#drained.delete(peer)
  }

  /** The job goes on without this member, and so do its backups. */
  remove(peer: PeerId, isDrained = false): void {
    for (const peers of [this.#expected, this.#added, this.#left]) peers.delete(peer)
    if (isDrained) this.#drained.add(peer)
    if (this.#inRound.has(peer)) this.#endRound()
    this.#release(FIRST_STEP)
  }

  /** This member saves no more. A backup without it would be a mix of moments, unless it has written nothing. */
  leave(peer: PeerId): void {
    if (!this.#expected.has(peer)) return
    if (performance.now() < (this.#blankUntilMs.get(peer) ?? 0)) return this.remove(peer)
    this.#left.add(peer)
    this.#endRound()
    for (const waiter of this.#waiting.values()) waiter.reject(abandoned())
    this.#waiting.clear()
  }

  #release(step: string): void {
    const members = step === FIRST_STEP ? this.#expected : this.#inRound
    const waiters = [...members].flatMap((peer) => this.#waiting.get(peer) ?? []).filter((each) => each.step === step)
    if (waiters.length < members.size) return
    if (step === FIRST_STEP) this.#round++
    this.#inRound = new Set(members)
    const release = { round: this.#round, values: waiters.map(({ value }) => value), drained: [...this.#drained] }
    for (const { peer, resolve } of waiters) {
      this.#waiting.delete(peer)
      resolve(release)
    }
  }

  #endRound(): void {
    for (const peer of this.#inRound) {
      this.#waiting.get(peer)?.reject(abandoned())
      this.#waiting.delete(peer)
    }
    this.#inRound.clear()
  }
}

function abandoned(): JobApiRefusal {
  return new JobApiRefusal(409, 'the other members do not take this step')
}
