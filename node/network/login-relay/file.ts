/** The file in a cluster's shared home through which providers find the relay on the login node. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { homeFolder } from '../../core/disk/user-folders.ts'
import type { StreamKey } from '../streams/tls.ts'

const RelaySchema = z.object({
  host: z.string(),
  pid: z.number(),
  addresses: z.array(z.union([z.ipv4(), z.ipv6()])),
  port: z.int().min(1).max(65_535),
  /** The pre-shared key of TLS. Regenerated at each start, like the password. */
  key: z.hex(),
  /** Keeps other users of a compute node out of its provider's end of the relay. A package's build script may see it. */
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

export function tlsKeyOf({ key }: Pick<Relay, 'key'>): StreamKey {
  return { identity: 'swarm-login-relay', psk: Buffer.from(key, 'hex') }
}
