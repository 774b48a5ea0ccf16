/**
 * The options, result and errors of a run of real libp2p in virtual time. They are plain data, since the run happens in
 * a child process.
 */
import type { Profile } from '../../node/network/p2p/profile.ts'
import { SwarmError } from '../../protocol/errors.ts'
import type { Violation } from '../../protocol/checker/checker.ts'
import type { MetricValues } from '../sim/metrics/values.ts'
import { NOT_MEASURED } from '../sim/validate/check.ts'

/** Options of a run. */
export interface VirtualOptions {
  /** Overrides numeric settings of the `testnet` profile. */
  numbers?: Partial<Profile>
  /** A publisher sends to every subscriber that it is connected to, and not only to its mesh. @default false */
  floodPublish?: boolean
  /**
   * If true, a crash takes down the node's host too, as in the models: peers are not notified, and dials get no
   * response. Otherwise the host closes the node's connections and refuses new ones. @default false
   */
  silent?: boolean
  /** Called with the virtual time so far and in total, and with the child's CPU time. */
  onProgress?: (nowMs: number, endMs: number, cpuMs: number) => void
}

/** The result of a run. */
export interface VirtualResult {
  seed: number
  metrics: MetricValues
  /** Hash over all deliveries: time, sender, receiver and size. Equal runs have equal hashes. */
  order: string
  /** The number of timers that fired. */
  timers: number
  /** The number of writes that were delivered. */
  arrivals: number
  endedMs: number
  /** Nodes online at the end. */
  online: number
  /** Mean number of peers that these nodes were connected to. */
  connections: number
  /** Invariant violations in the event logs. */
  violations: Violation[]
  /** Errors from starting or stopping nodes. */
  failures: string[]
}

/** A run is not possible, or its process ended without a result. */
export class VirtualError extends SwarmError {
  constructor(message: string, options?: ErrorOptions & { code?: string }) {
    super('VirtualError', options?.code ?? 'virtual-run', message, options)
  }
}

/** The machine is too busy for a real-time run. Nothing was measured, so the check neither passes nor fails. */
export class BusyError extends VirtualError {
  constructor(message: string, options?: ErrorOptions) {
    super(message, { ...options, code: NOT_MEASURED })
  }
}
