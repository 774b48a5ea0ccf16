/** A TPM made of `node:crypto`, for tests. */
import { createHash, generateKeyPairSync, sign } from 'node:crypto'
import { type Evidence, type Identity, type Measurements, QUOTED_PCRS } from './schema.ts'

export interface SoftTpm {
  /** As enrolled: later changes of `pcrs` affect neither this nor `measurements`. */
  identity: Identity
  measurements: Measurements
  /** What the next quote covers. */
  pcrs: Evidence['pcrs']
  quote(qualifying: Buffer): Promise<Evidence>
  /** Signs anything, which a real TPM refuses. */
  sign(message: Buffer): string
}

/** Each has its own key. By default, all have booted the same image with the same firmware. */
export function softTpm(pcrs: Partial<Evidence['pcrs']> = {}): SoftTpm {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
  const key = publicKey.export({ type: 'spki', format: 'der' }).toString('base64')
  const booted: Evidence['pcrs'] = {
    0: 'a0'.repeat(32),
    1: 'a1'.repeat(32),
    2: 'a2'.repeat(32),
    3: 'a3'.repeat(32),
    4: 'a4'.repeat(32),
    11: 'ab'.repeat(32),
    12: '00'.repeat(32),
    13: '00'.repeat(32),
    ...pcrs
  }
  const tpm: SoftTpm = {
    identity: { key, pcrs: { 0: booted[0], 1: booted[1], 2: booted[2], 3: booted[3] } },
    measurements: { pcr4: [booted[4]], pcr11: booted[11] },
    pcrs: booted,
    sign: (message) => sign('sha256', message, privateKey).toString('base64'),
    quote: (qualifying) => {
      const values = QUOTED_PCRS.map((index) => tpm.pcrs[index]).join('')
      const message = Buffer.concat([
        Buffer.from('ff5443478018', 'hex'),
        sized(Buffer.alloc(34)),
        sized(qualifying),
        Buffer.alloc(25),
        Buffer.from('00000001000b031f3800', 'hex'),
        sized(createHash('sha256').update(values, 'hex').digest())
      ])
      const signature = tpm.sign(message)
      return Promise.resolve({ key, message: message.toString('base64'), signature, pcrs: { ...tpm.pcrs } })
    }
  }
  return tpm
}

function sized(bytes: Buffer): Buffer {
  return Buffer.concat([Buffer.of(bytes.length >> 8, bytes.length), bytes])
}
