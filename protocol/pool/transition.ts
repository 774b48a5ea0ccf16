/**
 * One transition of a pool's state machine. A slot is one provider's pod or Slurm allocation, and a demand is a waiting
 * job's request for providers.
 */
import type { PeerId } from '../messages/messages.ts'
import {
  type Demand,
  hasRecentReport,
  nextBackoff,
  type PoolState,
  type Slot,
  type SlotUse,
  slotUseOf
} from './state.ts'
import type { PoolAction, PoolPolicy, PoolView } from './types.ts'

const MAX_FAILURE_BACKOFF_MS = 300_000

export class PoolTransition {
  state: PoolState
  readonly policy: PoolPolicy
  readonly nowMono: number
  readonly actions: PoolAction[] = []
  /** The demands whose jobs are notified to resend their offer now. */
  readonly calls: Demand[] = []
  readonly #blockedBy: string | undefined

  /** @param blockedBy a reason outside the cluster that prevents starts */
  constructor(state: PoolState, policy: PoolPolicy, nowMono: number, blockedBy?: string) {
    this.state = state
    this.policy = policy
    this.nowMono = nowMono
    this.#blockedBy = blockedBy
  }

  update(change: Partial<PoolState>): void {
    this.state = { ...this.state, ...change }
  }

  replace(next: Slot): void {
    this.update({ slots: this.state.slots.map((each) => (each.slot === next.slot ? next : each)) })
  }

  slots(...uses: SlotUse[]): Slot[] {
    return this.state.slots.filter((slot) => uses.includes(slotUseOf(slot, this.nowMono)))
  }

  peers(...uses: SlotUse[]): PeerId[] {
    return this.slots(...uses).flatMap((slot) =>
      hasRecentReport(slot, this.nowMono) ? (slot.provider?.peer ?? []) : []
    )
  }

  stop(slot: Slot): void {
    this.replace({ ...slot, isStopped: true })
    this.actions.push({ type: 'stop', slot: slot.slot })
  }

  drain({ provider, ...slot }: Slot): void {
    if (provider === undefined) return
    this.replace({ ...slot, provider: { ...provider, isDraining: true } })
    this.actions.push({ type: 'drain', slot: slot.slot, peer: provider.peer })
  }

  fail(reason: string): void {
    this.update({ failure: { ...nextBackoff(this.state.failure, this.nowMono, MAX_FAILURE_BACKOFF_MS), reason } })
  }

  /** Why nothing can start now. */
  get problem(): string | undefined {
    const { unavailable, failure } = this.state
    return this.#blockedBy ?? unavailable ?? (failure && this.nowMono < failure.untilMono ? failure.reason : undefined)
  }

  /** Why providers are still starting. */
  get pending(): string | undefined {
    return this.slots('starting')
      .map(reasonOf)
      .find((reason) => reason !== undefined)
  }

  get view(): PoolView {
    const { failure } = this.state
    const { pending, problem = failure?.reason } = this
    const retryInMs = failure === undefined ? 0 : failure.untilMono - this.nowMono
    return {
      max: this.policy.max,
      starting: this.slots('starting').length,
      idle: this.slots('idle').length,
      busy: this.slots('busy').length,
      stopping: this.slots('stopping').length,
      providers: this.state.slots.flatMap(({ provider }) => provider?.peer ?? []),
      ...(pending !== undefined && { pending }),
      ...(problem !== undefined && { problem }),
      ...(retryInMs > 0 && { retryInMs })
    }
  }
}

export function reasonOf({ provider, reason }: Slot): string | undefined {
  return provider?.reason || reason || undefined
}
