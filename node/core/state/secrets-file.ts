/** The schema of networks.json: each private network's secret or ID, and its addresses, keyed by network name. */
import * as z from 'zod'

/** A shorter secret could be brute-forced from a recorded handshake. */
export const SECRET_BYTES = 32

export const NETWORK_ID = /^[0-9a-f]{32}$/

const StoredNetwork = z.object({
  secret: z
    .base64url()
    .length(Math.ceil((SECRET_BYTES * 4) / 3))
    .optional(),
  /** Set for a managed network. One that was upgraded keeps its secret, for members that have not confirmed the upgrade. */
  id: z.string().regex(NETWORK_ID).optional(),
  /** Set until this node is a member of the managed network. It has the seed of an invitation, unless it is the founder. */
  credential: z.object({ seed: z.base64url().optional() }).optional(),
  addresses: z.array(z.string()),
  /** The name that the user agreed to show in this network's queue. Empty after a no, and absent without an answer. */
  shownName: z.string().optional()
})

export const StoredNetworkSecrets = z.record(
  z.string(),
  StoredNetwork.refine(({ secret, id }) => (secret ?? id) !== undefined)
)
export type StoredNetworkSecrets = z.infer<typeof StoredNetworkSecrets>
