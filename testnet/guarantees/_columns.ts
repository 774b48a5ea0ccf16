/** What varies besides the workload in the table of a guarantee. */
import { LEVEL_NAMES } from '../../node/machine/privileged/isolation.ts'

export const SANDBOXES = [...LEVEL_NAMES, 'confined', 'image'] as const
export type Sandbox = (typeof SANDBOXES)[number]

/** Paid work is billed in a statement. */
export const PAYMENTS = ['free', 'paid'] as const
export type Payment = (typeof PAYMENTS)[number]
