/** Tells the protocol which providers have failed this node, so that it asks them last. */
import { isProviderFault, REMEMBERED_MS } from '../../../../protocol/market/past-failures.ts'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { lastFailure } from '../../../../protocol/requester/losses.ts'
import type { SwarmNode } from '../../node.ts'
import type { NodeParts } from '../parts.ts'

/** Reads the history, since ended jobs leave the state. */
export async function reportPastFailures(parts: NodeParts, node: Pick<SwarmNode, 'listJobs'>): Promise<void> {
  const { interpreter, clock } = parts
  const sinceAt = clock.wallMs() - REMEMBERED_MS
  const { jobs: failed } = await node.listJobs({ states: ['failed'], sinceAt, limit: 100 })
  // The list lacks jobs that were submitted earlier. Those that ended in the last minutes are still in the state.
  const recent = Object.values(interpreter.state.requester.jobs).flatMap((found) => [
    { outcome: lastFailure(found), at: found.lostAt },
    { outcome: found.outcome, at: found.endedAt }
  ])
  const ends = [...failed.map(({ outcome, endedAt }) => ({ outcome, at: endedAt })), ...recent]
  // A double lease and a false GPU claim also count as failures.
  const { proofs, measured } = parts
  const broken = [...proofs.all.map(({ peer }) => peer), ...measured.bad].map((peer) => [peer, clock.wallMs()])
  const failures: Record<PeerId, number> = Object.fromEntries(broken)
  for (const { outcome, at = 0 } of ends) {
    if (outcome === undefined || outcome.peer === '' || !isProviderFault(outcome.cause)) continue
    failures[outcome.peer] = Math.max(failures[outcome.peer] ?? 0, at)
  }
  interpreter.report({ type: 'pastFailures', failures })
}
