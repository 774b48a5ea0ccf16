/** Which revision of the protocol a scenario runs, and with which options. */
import { DEFAULT_TERMS, MAX_RESTARTS, MAX_RETENTION_MS } from '../../../protocol/limits.ts'
import type { PeerStateMachineOptions } from '../../../protocol/peer.ts'
import type { Scenario } from './scenario.ts'

const RESULT_BYTES = 64 * 1024 ** 3

/** Whether a scenario runs what nodes run. Any other must keep its trace, so corrections to the models skip it too. */
export function isCurrent({ revision }: Pick<Scenario, 'revision'>): boolean {
  return revision === 'current'
}

/**
 * Whether a node runs `Revision.queues` among current ones. Like 0.6.0, it searches every minute while a job waits, and
 * queues every gossiped offer. Unlike 0.6.0, it states no queue positions.
 */
export function isOldNode(world: { scenario: Scenario; classOf: ArrayLike<number> }, node: number): boolean {
  return world.scenario.population[world.classOf[node] as number]?.isOld === true
}

/** The options of a scenario's state machines. The current ones are those of a node with default settings. */
export function protocolOptionsOf(scenario: Scenario): Omit<PeerStateMachineOptions, 'self' | 'hash' | 'commitDigest'> {
  const { phaseTimeoutMs, orphanMs } = DEFAULT_TERMS
  return {
    maxRestarts: MAX_RESTARTS,
    onlyProved: scenario.network.isPrivate !== true,
    terms: { phaseTimeoutMs, orphanMs, retentionMs: MAX_RETENTION_MS, resultBytes: RESULT_BYTES }
  }
}
