import { generateKeyPairSync } from 'node:crypto'
import test from 'ava'
import { softTpm } from './_tpm.ts'
import { AttestationError } from './errors.ts'
import { checkQuote, type Exchange, keyFingerprint, qualifyingData } from './quote.ts'
import { type Evidence, QUOTED_PCRS } from './schema.ts'

const EXCHANGE: Exchange = { network: 'net', owner: 'alice', peer: 'server', nonce: '1234' }
const qualifying = qualifyingData(EXCHANGE)
const tpm = softTpm()
const evidence = await tpm.quote(qualifying)

const refusal = (message: RegExp) => ({ instanceOf: AttestationError, message })
const checking = (changes: Partial<Evidence>) => () => checkQuote({ ...evidence, ...changes }, qualifying)

test('a quote is accepted in its own exchange, and neither replayed nor relayed', (t) => {
  t.notThrows(checking({}))
  const shifted = { owner: 'alices', peer: 'erver' }
  for (const other of [{ nonce: '1235' }, { owner: 'bob' }, { peer: 'laptop' }, { network: 'other' }, shifted]) {
    t.throws(() => checkQuote(evidence, qualifyingData({ ...EXCHANGE, ...other })), refusal(/another challenge/))
  }
})

test('every flipped bit is refused', (t) => {
  for (const field of ['message', 'signature'] as const) {
    for (let bit = 0; bit < 8 * Buffer.byteLength(evidence[field], 'base64'); bit++) {
      const bytes = Buffer.from(evidence[field], 'base64')
      bytes.writeUInt8(bytes.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3)
      t.throws(checking({ [field]: bytes.toString('base64') }), refusal(/not signed/))
    }
  }
})

test('other PCR values are refused, also if they have the same concatenation', (t) => {
  const { pcrs } = evidence
  for (const index of QUOTED_PCRS) {
    t.throws(checking({ pcrs: { ...pcrs, [index]: 'ff'.repeat(32) } }), refusal(/PCR values/))
  }
  t.throws(checking({ pcrs: { ...pcrs, 0: pcrs[0] + pcrs[1], 1: '' } }), refusal(/PCR values/))
})

test('a signed message is refused unless it is a whole quote of exactly our registers', (t) => {
  const cases: [RegExp, string, RegExp][] = [
    [/031f3800/, '031f3001', /exactly PCR/],
    [/031f3800/, '031f3801', /exactly PCR/],
    [/000b031f/, '0004031f', /SHA-256 bank/],
    [/01000b03/, '02000b03', /SHA-256 bank/],
    [/^ff/, '00', /not a quote/],
    [/8018/, '8017', /not a quote/],
    [/..$/, '', /cut off/],
    [/$/, '00', /extra bytes/]
  ]
  for (const [from, to, reason] of cases) {
    const message = Buffer.from(Buffer.from(evidence.message, 'base64').toString('hex').replace(from, to), 'hex')
    t.throws(checking({ message: message.toString('base64'), signature: tpm.sign(message) }), refusal(reason))
  }
})

test('other keys, weak keys and garbage are refused', (t) => {
  t.throws(checking({ key: softTpm().identity.key }), refusal(/not signed/))
  t.throws(() => keyFingerprint('AAAA'), refusal(/not a public key/))
  for (const { publicKey } of [generateKeyPairSync('rsa', { modulusLength: 1024 }), generateKeyPairSync('ed25519')]) {
    const key = publicKey.export({ type: 'spki', format: 'der' }).toString('base64')
    t.throws(checking({ key }), refusal(/at least 2048 bits/))
  }
})

test('a fingerprint depends on the key, and not on its encoding', (t) => {
  const padded = Buffer.concat([Buffer.from(evidence.key, 'base64'), Buffer.of(0)]).toString('base64')
  t.is(keyFingerprint(padded), keyFingerprint(evidence.key))
  t.not(keyFingerprint(softTpm().identity.key), keyFingerprint(evidence.key))
})
