/** The schema of networks.json: each private network's secret and addresses, keyed by network name. */
import * as z from 'zod'

/** A shorter secret could be brute-forced from a recorded handshake. */
export const SECRET_BYTES = 32

export const StoredNetworkSecrets = z.record(
  z.string(),
  z.object({
    secret: z.base64url().length(Math.ceil((SECRET_BYTES * 4) / 3)),
    addresses: z.array(z.string()),
    /** The name that the user agreed to show in this network's queue. Empty after a no, and absent without an answer. */
    shownName: z.string().optional()
  })
)
export type StoredNetworkSecrets = z.infer<typeof StoredNetworkSecrets>
