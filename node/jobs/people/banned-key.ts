/** Which API keys and invitations of services a ban revokes, on this node and on the user's hosts. */
import { isSameName } from './people.ts'

export interface Banned {
  name: string
  peers: readonly string[]
}

/** @param key `node` is the one that has used an invitation */
export function isBannedKey(ban: Banned, key: { name: string; node?: string | undefined }): boolean {
  return isSameName(key.name, ban.name) || ban.peers.includes(key.node ?? '')
}
