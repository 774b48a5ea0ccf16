/** The text of a managed network's recovery key, which appoints and dismisses its admins. */
import { hash, randomBytes } from 'node:crypto'
import { fromString } from 'uint8arrays/from-string'
import { toString } from 'uint8arrays/to-string'
import { keyOfSeed } from '../../network/members/keys.ts'
import type { Identity } from '../../network/p2p/identity.ts'
import { MembersError } from './errors.ts'

const PREFIX = 'swarm-recovery-'
const SEED_BYTES = 32
const CHECKSUM_BYTES = 4

export function newRecoveryKey(): string {
  const seed = randomBytes(SEED_BYTES)
  return PREFIX + toString(Buffer.concat([seed, checksumOf(seed)]), 'base58btc')
}

/**
 * @param text may have other lines, as a note in a password manager does
 * @throws MembersError
 */
export function readRecoveryKey(text: string): Identity {
  const [, encoded = ''] = new RegExp(`${PREFIX}([1-9A-HJ-NP-Za-km-z]{1,64})`).exec(text) ?? []
  const bytes = fromString(encoded, 'base58btc')
  const seed = bytes.subarray(0, SEED_BYTES)
  if (checksumOf(seed).equals(bytes.subarray(SEED_BYTES))) return keyOfSeed(seed)
  throw new MembersError(`this is not a complete recovery key: use the file whose line begins with ${PREFIX}`)
}

function checksumOf(seed: Uint8Array): Buffer {
  return hash('sha256', seed, 'buffer').subarray(0, CHECKSUM_BYTES)
}
