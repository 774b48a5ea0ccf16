/** The file in a cluster's shared home through which providers find the relay on the login node. */
import { createHmac } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { homeFolder } from '../../core/disk/user-folders.ts'

const RelaySchema = z.object({
  host: z.string(),
  pid: z.number(),
  addresses: z.array(z.union([z.ipv4(), z.ipv6()])),
  port: z.int().min(1).max(65_535),
  /** Regenerated at each start, because another user can take the port of a relay that has exited. */
  password: z.hex()
})
export type Relay = z.infer<typeof RelaySchema>

/** Not below XDG_STATE_HOME, which users of clusters point to a local disk. */
export function relayFile(env: NodeJS.ProcessEnv): string {
  return env['SWARM_LOGIN_RELAY'] || join(homeFolder(env), '.local/state/swarm/login-relay.json')
}

/** Undefined if the file is missing or damaged. Rejects if the file system fails. */
export async function readRelay(file: string): Promise<Relay | undefined> {
  try {
    return RelaySchema.safeParse(JSON.parse(await readFile(file, 'utf8'))).data
  } catch (error) {
    if (error instanceof SyntaxError || (error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

export const PROOF_HEADER = 'swarm-proof'

/**
 * Authenticates the relay at one of its addresses. Some of them, such as that of Docker's bridge, reach a different
 * host when dialed from a compute node.
 */
export function proofOf(password: string, address: string, challenge: string): string {
  return createHmac('sha256', password).update(`${address} ${challenge}`).digest('hex')
}
