/** Maintainers with real keys, for tests. */
import { createPrivateKey, createPublicKey, verify as verifyData, sign as signData } from 'node:crypto'
import type { Verify } from '../messages/envelope.ts'
import type { PeerId } from '../messages/messages.ts'
import { type NetworkFile, type SignedFile, signedBytes, DEFAULT_RULES } from './file.ts'
import { encodeFile, keyOfPeer, peerOfKey } from './file-wire.ts'

export interface Maintainer {
  peer: PeerId
  sign: (data: Uint8Array) => Uint8Array
}

const SPKI_HEADER = Buffer.from('302a300506032b6570032100', 'hex')
const PKCS8_HEADER = Buffer.from('302e020100300506032b657004220420', 'hex')

/** The same number gives the same maintainer. */
export function maintainer(number: number): Maintainer {
  const key = createPrivateKey({
    key: Buffer.concat([PKCS8_HEADER, Buffer.alloc(32, number)]),
    format: 'der',
    type: 'pkcs8'
  })
  const raw = createPublicKey(key).export({ format: 'der', type: 'spki' }).subarray(SPKI_HEADER.length)
  return { peer: peerOfKey(raw), sign: (data) => new Uint8Array(signData(null, data, key)) }
}

export const verify: Verify = (signer, data, signature) => {
  const key = Buffer.concat([SPKI_HEADER, keyOfPeer(signer) ?? new Uint8Array()])
  return verifyData(null, data, createPublicKey({ key, format: 'der', type: 'spki' }), signature)
}

export const MADE_AT = Date.UTC(2027, 0, 1)
export const DAY_MS = 86_400_000

/** Five maintainers, of whom three have to sign. */
export const FIVE = [1, 2, 3, 4, 5].map(maintainer)

export function fileOf(changes: Partial<NetworkFile> = {}): NetworkFile {
  const maintainers = FIVE.map(({ peer }) => peer)
  const dates = { madeAt: MADE_AT, endsAt: MADE_AT + 365 * DAY_MS }
  return {
    network: 'open',
    version: 1,
    ...dates,
    keepers: maintainers,
    threshold: 3,
    seeds: [],
    rules: DEFAULT_RULES,
    ...changes
  }
}

export function signedBy(maintainers: readonly Maintainer[], changes: Partial<NetworkFile> = {}): SignedFile {
  const file = fileOf(changes)
  const bytes = encodeFile(file)
  return { file, bytes, signatures: maintainers.map(({ sign }) => sign(signedBytes({ file, bytes }))) }
}
