/** Detects corrupt state files, and distinguishes them from settings with a user's typo. */
import { createPrivateKey, createPublicKey } from 'node:crypto'
import { lossyText, searchableText } from '../disk/text-file.ts'
import { StoredNetworkSecrets } from './secrets-file.ts'
import { tryParseJson } from '../text/json.ts'
import { parseState } from './parse.ts'

/** Returns whether a file's content is corrupt. `copy` is its last good copy, if there is one. */
export type DamageTest = (bytes: Buffer, copy?: Buffer) => boolean

/** A crash can leave a run of zeros, which no text has. */
const ZEROED = Buffer.alloc(4)
/** Matches a JSON object in Swarm's formatting that is truncated mid-line. */
const TRUNCATED_JSON = /^\{\n {2}"[^}]*[^}\n]$/

/** PKCS #8 header of an Ed25519 seed (RFC 8410). */
export const PKCS8_HEADER = Buffer.from('302e020100300506032b657004220420', 'hex')

export function isJson(bytes: Buffer): boolean {
  return tryParseJson(new TextDecoder().decode(bytes)) !== undefined
}

/** Counts the network secrets in networks.json. Returns undefined if it cannot be parsed. */
function countSecrets(bytes: Buffer): number | undefined {
  const secrets = parseState<StoredNetworkSecrets>(bytes, StoredNetworkSecrets)
  return secrets && Object.keys(secrets).length
}

/**
 * For networks.json. A file without secrets is also corrupt if its last good copy has some: Swarm always writes both
 * together, so something else emptied it.
 */
export const isDamagedSecrets: DamageTest = (bytes, copy) => {
  const count = countSecrets(bytes)
  return count === undefined || (count === 0 && copy !== undefined && countSecrets(copy) !== 0)
}

/**
 * For hand-edited JSON. A typo does not count as corruption, because the user would rather fix it than lose the edit.
 */
export const isDamagedSettings: DamageTest = (bytes, copy) => {
  if (bytes.includes(ZEROED)) return true
  // Valid JSON in an unsupported encoding is an edit too.
  if (tryParseJson(searchableText(bytes)) !== undefined) return false
  const text = lossyText(bytes)
  if (text.trim() === '' || text.includes('\0')) return true
  return copy === undefined ? TRUNCATED_JSON.test(text) : copy.subarray(0, bytes.length).equals(bytes)
}

/** A valid key is libp2p's protobuf encoding of an Ed25519 seed and the public key derived from it. */
export const isDamagedKey: DamageTest = (bytes) => {
  const seed = bytes.subarray(4, 36)
  if (seed.length < 32) return true
  const key = createPrivateKey({ key: Buffer.concat([PKCS8_HEADER, seed]), format: 'der', type: 'pkcs8' })
  const publicHex = createPublicKey(key).export({ format: 'der', type: 'spki' }).subarray(-32).toString('hex')
  const pair = seed.toString('hex') + publicHex
  // libp2p also accepts a key in which the public key appears twice.
  return ![`08011240${pair}`, `08011260${pair}${publicHex}`].includes(bytes.toString('hex'))
}
