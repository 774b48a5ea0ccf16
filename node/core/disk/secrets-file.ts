/** The content of networks.json: each closed network's secret and addresses, by its name. */
import * as z from 'zod'

/** With fewer bits, others could guess a secret from a recorded handshake. */
export const SECRET_BYTES = 32

export const Stored = z.record(
  z.string(),
  z.object({ secret: z.base64url().length(Math.ceil((SECRET_BYTES * 4) / 3)), addresses: z.array(z.string()) })
)
export type Stored = z.infer<typeof Stored>
