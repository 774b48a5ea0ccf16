/** A holder is a provider that was awarded a job, and so could have received its content. */
import type * as z from 'zod'
import type { HolderSchema, HolderViewSchema } from './schema.ts'

export type DeletionState = HolderView['deletion']

export type Holder = z.infer<typeof HolderSchema>

export type HolderView = z.infer<typeof HolderViewSchema>

export function isFinal({ deletion }: Pick<HolderView, 'deletion'>): boolean {
  return deletion === 'confirmed' || deletion === 'shared'
}
