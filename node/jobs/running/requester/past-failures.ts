/** Reports to the state machine which providers have failed this node's jobs, so that it tries them last. */
import { failuresIn, FAILURE_TTL_MS } from '../../../../protocol/market/past-failures.ts'
import { lastFailure } from '../../../../protocol/requester/losses.ts'
import type { SwarmNode } from '../../node.ts'
import type { NodeParts } from '../parts.ts'

/** Reads the history, since ended jobs leave the state. */
export async function reportPastFailures(parts: NodeParts, node: Pick<SwarmNode, 'listJobs'>): Promise<void> {
  const { interpreter, clock } = parts
  const sinceAt = clock.wallMs() - FAILURE_TTL_MS
  const { jobs: failed } = await node.listJobs({ states: ['failed'], sinceAt, limit: 100 })
  // The query misses jobs that were submitted before `sinceAt`. Of those, the ones that ended in the last few minutes
  // are still in the state.
  const recent = Object.values(interpreter.state.requester.jobs).flatMap((jobState) => [
    { outcome: lastFailure(jobState), at: jobState.lostAt },
    { outcome: jobState.outcome, at: jobState.endedAt }
  ])
  const ends = [...failed.map(({ outcome, endedAt }) => ({ outcome, at: endedAt })), ...recent]
  // Leasing a unit twice at once (`proofs`), a false GPU claim and wrong results (`measured.bad`) also count as
  // failures.
  const { proofs, measured } = parts
  const misbehaving = [...proofs.all.map(({ peer }) => peer), ...measured.bad].map((peer) => [peer, clock.wallMs()])
  const failures = { ...failuresIn(ends), ...Object.fromEntries(misbehaving) }
  interpreter.report({ type: 'pastFailures', failures })
}
