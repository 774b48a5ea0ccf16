/** What makes a deputy the same person as its user: a project key, and a copy of her friends, bans and settings. */
import * as z from 'zod'

export const MandateSchema = z.object({
  /** A project key, with which the deputy's node starts. */
  key: z.string()
})
export type Mandate = z.infer<typeof MandateSchema>

export interface Mandates {
  /** On the user's node. The first call creates the key, and later calls bring its mandate up to date. */
  issue: () => Mandate
  /** On the user's node. Revokes the key at every machine that may have seen it. */
  revoke: () => Promise<void>
  /** On the user's node. Called when `issue` would return something else. Returns a function that unsubscribes. */
  onChange: (listener: () => void) => () => void
  /** On the deputy's node. Takes effect at once, also for waiting work. */
  adopt: (mandate: Mandate) => Promise<void>
}
