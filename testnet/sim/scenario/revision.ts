/** Which revision of the protocol a scenario runs, and with which options. */
import { DEFAULT_TERMS, MAX_RESTARTS, MAX_RETENTION_MS } from '../../../protocol/limits.ts'
import type { PeerStateMachineOptions } from '../../../protocol/peer.ts'
import { Revision } from '../../../protocol/revision.ts'
import type { Scenario } from './scenario.ts'

const RESULT_BYTES = 64 * 1024 ** 3

/** Whether a scenario runs what nodes run. Any other must keep its trace, so corrections to the models skip it too. */
export function isCurrent({ revision }: Pick<Scenario, 'revision'>): boolean {
  return revision === 'current'
}

/** The options of a scenario's state machines. The current ones are those of a node with default settings. */
export function protocolOptionsOf(scenario: Scenario): Omit<PeerStateMachineOptions, 'self' | 'hash' | 'commitDigest'> {
  if (!isCurrent(scenario))
    return { revision: scenario.workload.jobs?.calls === true ? Revision.queues : Revision.polling }
  const { phaseTimeoutMs, orphanMs } = DEFAULT_TERMS
  return {
    maxRestarts: MAX_RESTARTS,
    onlyProved: scenario.network.isPrivate !== true,
    terms: { phaseTimeoutMs, orphanMs, retentionMs: MAX_RETENTION_MS, resultBytes: RESULT_BYTES }
  }
}
