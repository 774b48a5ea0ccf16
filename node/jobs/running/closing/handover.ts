/** Keeps a stopping node up until others have fetched the results and checkpoints that exist nowhere else. */
import { setTimeout as delay } from 'node:timers/promises'
import { EndCause, type JobId, type PeerId } from '../../../../protocol/messages/messages.ts'
import { mayResume } from '../../../../protocol/provider/lease/ending.ts'
import type { Gang, LeaseRow } from '../../../../protocol/provider/state.ts'
import { LeasePhase } from '../../../../protocol/provider/lease-phases.ts'
import { GangPhase } from '../../../../protocol/provider/gang-phases.ts'
import type { NodeParts } from '../parts.ts'

/**
 * The handover ends after this long without traffic. Other members first pack their output, which can take a busy
 * machine more than 10 s.
 */
const IDLE_TIMEOUT_MS = 20_000
/** A node without a deadline stops after this time even if somebody is still fetching. */
const MAX_HANDOVER_MS = 60_000
const POLL_MS = 50

/** The phases in which this node, as a job's lead, has a result that nobody else has. */
const UNSERVED_PHASES: readonly GangPhase[] = [GangPhase.finishing, GangPhase.keeping, GangPhase.serving]

export type HandoverParts = Pick<
  NodeParts,
  'self' | 'interpreter' | 'p2p' | 'bulk' | 'clock' | 'events' | 'storages' | 'saved'
>

/** A job whose files exist only on this node, and the peer that should fetch them. */
interface UnfetchedJob {
  job: JobId
  by: PeerId
}

/**
 * Resolves when everything has been fetched, or the peers that should fetch it are disconnected or idle. Rejects if the
 * signal aborts.
 * @param deadlineMono returns the shutdown deadline, if any. Such a node may lose its disk afterward, so it also waits
 * for peers to reconnect
 */
export async function handover(
  parts: HandoverParts,
  signal: AbortSignal,
  deadlineMono: () => number | undefined = () => undefined
): Promise<void> {
  const { clock, bulk, storages, saved, p2p, events } = parts
  const start = clock.monoMs()
  const uncopiedCheckpoints = await watchCheckpoints(parts)
  let bytes = 0
  let lastTrafficMono = start
  for (;;) {
    const now = clock.monoMs()
    const deadline = deadlineMono()
    const unfetched = [
      ...unfetchedResults(parts, deadline === undefined ? MAX_HANDOVER_MS : Infinity),
      ...uncopiedCheckpoints()
    ]
    if (unfetched.length === 0) return
    const sent = bulk.sentBytes + storages.sentBytes + saved.sentBytes
    if (sent !== bytes) [bytes, lastTrafficMono] = [sent, now]
    if (deadline === undefined) {
      const hasConnectedFetcher = p2p
        .peers()
        .some(({ peer, connected }) => connected && unfetched.some(({ by }) => by === peer))
      if (!hasConnectedFetcher || now - lastTrafficMono > IDLE_TIMEOUT_MS || now - start > MAX_HANDOVER_MS) return
    } else if (now > deadline || now - lastTrafficMono > IDLE_TIMEOUT_MS) {
      for (const job of new Set(unfetched.map(({ job }) => job))) events.emit({ event: 'handover:incomplete', job })
      return
    }
    await delay(POLL_MS, undefined, { signal })
  }
}

function unfetchedResults({ interpreter, bulk, clock }: HandoverParts, maxAgeMs: number): UnfetchedJob[] {
  const { gangs, leases } = interpreter.state.provider.table
  const isUnserved = ({ phase, started, acked }: Gang): boolean =>
    UNSERVED_PHASES.includes(phase) && started !== undefined && acked.length === 0
  // The lead (`commit.driver`) fetches the outputs of the other members as soon as all of them have ended.
  const isUnfetched = ({ lease, phase, end, endedAt = 0 }: LeaseRow): boolean =>
    phase === LeasePhase.ended &&
    end?.output !== undefined &&
    !bulk.wasFetched(end.output) &&
    gangs[lease] === undefined &&
    clock.wallMs() - endedAt < maxAgeMs
  return [
    ...Object.values(gangs)
      .filter(isUnserved)
      .map(({ commit, requester }) => ({ job: commit.job, by: requester })),
    ...Object.values(leases)
      .filter(isUnfetched)
      .map(({ job, commit }) => ({ job, by: commit?.driver ?? '' }))
  ]
}

/**
 * Returns a function that lists the jobs whose checkpoints are not fully copied yet. A single-provider job has its
 * second copy at the requester, and that copy lags behind what the program saved at SIGTERM. `storages` has the
 * checkpoints in `$SWARM_STORAGE`, and `saved` those of the program's other files.
 */
async function watchCheckpoints({ interpreter, storages, saved, self }: HandoverParts): Promise<() => UnfetchedJob[]> {
  const migratingLeases = Object.values(interpreter.state.provider.table.leases).filter(
    ({ commit, end, endedAt = 0, requester, needs }) =>
      end?.cause === EndCause.withdrawn &&
      mayResume(commit, end.cause) &&
      commit !== undefined &&
      (commit.members.length === 1 || (needs.nodes === 1 && commit.driver === self)) &&
      requester !== commit.driver &&
      // A restart forgets what has been copied, so skip leases that ended before it.
      endedAt >= performance.timeOrigin
  )
  const stores = await Promise.all(
    migratingLeases.flatMap(({ job, requester }) =>
      [storages, saved].map(async (service) => {
        const changes = await service.stores.withStore(job, async ({ version }) => version.seq).catch(() => 0)
        return { job, by: requester, isCopied: () => (service.copied(job)?.changes ?? 0) >= (changes ?? 0) }
      })
    )
  )
  return () => stores.filter(({ isCopied }) => !isCopied())
}
