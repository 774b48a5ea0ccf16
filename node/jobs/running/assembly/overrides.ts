import type { ProviderSettings } from '../../../../protocol/provider-settings.ts'
import type { Clock } from '../../../core/clock.ts'
import type { takeQuote } from '../../attestation/evidence/tpm.ts'
import type { Host } from '../host/host.ts'
import type { StateMachineOverrides } from '../host/state-machine.ts'
import type { WorkContext } from '../host/work.ts'
import type { WorkRuntime } from '../../../lease/work/work.ts'

/** Replacements for real parts of a node, for tests and the testnet. */
export interface NodeOverrides {
  /** How often machines that joined with a token check in. */
  checkInMs?: number
  /** Receives the periodic check of project limits, which then runs only when called. */
  takeProjectCheck?: ((check: () => Promise<void>) => void) | undefined
  /** Replaces the TPM. */
  quote?: typeof takeQuote
  clock?: Clock
  /** Replaces the probe of the host. If its `missing` is not empty, the node offers nothing. */
  host?: Host | (() => Host)
  /** Runs the work of leases, instead of namespaces, WireGuard and Ray. */
  work?: (context: WorkContext) => WorkRuntime
  settings?: Partial<ProviderSettings>
  /**
   * Aborting it stops the node as a failed write to its journal does: at once, without ending leases or notifying
   * peers.
   */
  failure?: AbortSignal
  stateMachine?: StateMachineOverrides
}
