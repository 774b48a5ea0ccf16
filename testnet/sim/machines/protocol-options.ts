import { DEFAULT_TERMS, MAX_RESTARTS, MAX_RETENTION_MS } from '../../../protocol/limits.ts'
import type { PeerStateMachineOptions } from '../../../protocol/peer.ts'
import type { Scenario } from '../scenario/scenario.ts'

const RESULT_BYTES = 64 * 1024 ** 3

/** The options of a scenario's state machines: those of a node with default settings. */
export function protocolOptionsOf(scenario: Scenario): Omit<PeerStateMachineOptions, 'self' | 'hash' | 'commitDigest'> {
  const { phaseTimeoutMs, orphanMs } = DEFAULT_TERMS
  return {
    maxRestarts: MAX_RESTARTS,
    onlyProved: scenario.network.isPrivate !== true,
    terms: { phaseTimeoutMs, orphanMs, retentionMs: MAX_RETENTION_MS, resultBytes: RESULT_BYTES }
  }
}
