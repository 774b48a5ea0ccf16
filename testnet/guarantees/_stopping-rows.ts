/** The cases of the stopping guarantee. `stopping.test.ts` checks that they cover all pairs. */
import type { Payment, Sandbox } from './_columns.ts'
import type { WorkloadName } from './_workloads.ts'

/** `budget` is the monthly limit. `pause` and `sigterm` happen to the provider. */
export const REASONS = ['cancel', 'max-time', 'budget', 'pause', 'sigterm'] as const
export type Reason = (typeof REASONS)[number]

export interface Row {
  reason: Reason
  workload: WorkloadName
  sandbox: Sandbox
  payment: Payment
}

export const IMPOSSIBLE_PAIRS: Record<string, string> = {
  'budget free': 'free work uses up no budget',
  'fine-tuning image': 'neither `swarm finetune` nor the fine-tuning job of a service takes an image'
}

export const ROWS: Row[] = [
  row('cancel', 'job', 'full', 'paid'),
  row('cancel', 'per-node', 'confined', 'free'),
  row('cancel', 'step', 'userns', 'paid'),
  row('cancel', 'trial', 'process', 'free'),
  row('cancel', 'map', 'image', 'paid'),
  row('cancel', 'service', 'full', 'free'),
  row('cancel', 'fine-tuning', 'confined', 'paid'),

  row('max-time', 'job', 'confined', 'free'),
  row('max-time', 'per-node', 'userns', 'paid'),
  row('max-time', 'step', 'process', 'free'),
  row('max-time', 'trial', 'image', 'paid'),
  row('max-time', 'map', 'full', 'free'),
  row('max-time', 'service', 'confined', 'paid'),
  row('max-time', 'fine-tuning', 'userns', 'free'),

  row('budget', 'job', 'userns', 'paid'),
  row('budget', 'per-node', 'process', 'paid'),
  row('budget', 'step', 'image', 'paid'),
  row('budget', 'trial', 'full', 'paid'),
  row('budget', 'map', 'confined', 'paid'),
  row('budget', 'service', 'userns', 'paid'),
  row('budget', 'fine-tuning', 'process', 'paid'),

  row('pause', 'job', 'process', 'free'),
  row('pause', 'per-node', 'image', 'paid'),
  row('pause', 'step', 'full', 'free'),
  row('pause', 'trial', 'confined', 'paid'),
  row('pause', 'map', 'userns', 'free'),
  row('pause', 'service', 'process', 'paid'),
  row('pause', 'fine-tuning', 'full', 'free'),

  row('sigterm', 'job', 'image', 'paid'),
  row('sigterm', 'per-node', 'full', 'free'),
  row('sigterm', 'step', 'confined', 'paid'),
  row('sigterm', 'trial', 'userns', 'free'),
  row('sigterm', 'map', 'process', 'paid'),
  row('sigterm', 'service', 'image', 'free'),
  row('sigterm', 'fine-tuning', 'full', 'paid')
]

function row(reason: Reason, workload: WorkloadName, sandbox: Sandbox, payment: Payment): Row {
  return { reason, workload, sandbox, payment }
}
