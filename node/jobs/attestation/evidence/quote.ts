/** Verifies TPM 2.0 quotes. */
import { createHash, createPublicKey, type KeyObject, verify } from 'node:crypto'
import { AttestationError } from './errors.ts'
import { type Evidence, QUOTED_PCRS } from './schema.ts'

const LABEL = 'swarm/attestation/1'
const MIN_KEY_BITS = 2048
/** TPM_GENERATED_VALUE and TPM_ST_ATTEST_QUOTE. A restricted key signs no outside data that starts like this. */
const QUOTE_HEADER = 'ff5443478018'
/** A list with one entry, for TPM_ALG_SHA256. */
const ONE_SHA256_BANK = '00000001000b'
const CLOCK_AND_FIRMWARE_BYTES = 25

/** The context that a quote is bound to, so that it cannot be replayed in another exchange. */
export interface Exchange {
  network: string
  /** The peer ID of the requester that issued the challenge. */
  owner: string
  /** The peer ID of the node that is being attested. */
  peer: string
  nonce: string
}

/** The data that the TPM includes in a quote (`qualifyingData` in TPM 2.0): a hash of the exchange. */
export function qualifyingData({ network, owner, peer, nonce }: Exchange): Buffer {
  return createHash('sha256')
    .update(JSON.stringify([LABEL, network, owner, peer, nonce]))
    .digest()
}

/** A hash of a public key that does not depend on how the key is encoded. */
export function keyFingerprint(key: string): string {
  return createHash('sha256')
    .update(parseKey(key).export({ type: 'spki', format: 'der' }))
    .digest('hex')
}

/** Throws unless `evidence.key` signed these registers and this data. The caller must check that the key is listed. */
export function checkQuote(evidence: Evidence, qualifying: Buffer): void {
  const message = Buffer.from(evidence.message, 'base64')
  if (!verify('sha256', message, parseKey(evidence.key), Buffer.from(evidence.signature, 'base64'))) {
    throw new AttestationError("the quote was not signed by the machine's attestation key")
  }
  const quote = parseQuote(message)
  if (!quote.qualifying.equals(qualifying)) {
    throw new AttestationError('the quote was made for another challenge, requester, machine or network')
  }
  if (quote.selected.join() !== QUOTED_PCRS.join()) {
    throw new AttestationError(`the quote does not cover exactly PCR ${QUOTED_PCRS.join(', ')}`)
  }
  // The digest covers the concatenated values. Check each length too, or bytes could be shifted between registers
  // without changing the digest.
  const values = QUOTED_PCRS.map((index) => evidence.pcrs[index])
  const digest = createHash('sha256').update(values.join(''), 'hex')
  if (!values.every((value) => /^[0-9a-f]{64}$/.test(value)) || !quote.digest.equals(digest.digest())) {
    throw new AttestationError('the PCR values are not those that the TPM signed')
  }
}

function parseKey(key: string): KeyObject {
  let parsed: KeyObject
  try {
    parsed = createPublicKey({ key: Buffer.from(key, 'base64'), format: 'der', type: 'spki' })
  } catch (cause) {
    throw new AttestationError('the attestation key is not a public key', { cause })
  }
  const { modulusLength = 0, publicExponent = 0n } = parsed.asymmetricKeyDetails ?? {}
  // With the exponent 1, anybody can sign.
  if (parsed.asymmetricKeyType !== 'rsa' || modulusLength < MIN_KEY_BITS || publicExponent < 3n) {
    throw new AttestationError(`the attestation key is not an RSA key of at least ${MIN_KEY_BITS} bits`)
  }
  return parsed
}

/** Reads a TPMS_ATTEST. */
function parseQuote(message: Buffer): { qualifying: Buffer; selected: number[]; digest: Buffer } {
  let offset = 0
  const take = (length: number): Buffer => {
    offset += length
    if (offset > message.length) throw new AttestationError('the quote is cut off')
    return message.subarray(offset - length, offset)
  }
  const takeSized = (): Buffer => take(take(2).readUInt16BE())

  if (take(6).toString('hex') !== QUOTE_HEADER) throw new AttestationError('the message is not a quote of a TPM')
  takeSized() // the signer's name
  const qualifying = takeSized()
  take(CLOCK_AND_FIRMWARE_BYTES)
  if (take(6).toString('hex') !== ONE_SHA256_BANK) {
    throw new AttestationError('the quote does not cover exactly the SHA-256 bank')
  }
  const bitmap = take(take(1).readUInt8())
  const selected = [...Array(8 * bitmap.length).keys()].filter((pcr) => bitmap.readUInt8(pcr >> 3) & (1 << (pcr & 7)))
  const digest = takeSized()
  if (offset !== message.length) throw new AttestationError('the quote has extra bytes at its end')
  return { qualifying, selected, digest }
}
