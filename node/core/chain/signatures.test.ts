import test from 'ava'
import type { Channel } from '../../../protocol/payment/channel.ts'
import { CHAINS, COLLECTOR, SETTLEMENT } from './chains.ts'
import { checksummed, newKey, parseAddress } from './keys.ts'
import { channelId, voucherSigner } from './signatures.ts'

const KEY = `0x${'1'.repeat(64)}`
const CHANNEL: Channel = {
  chain: 'local',
  requester: 'anna',
  provider: 'ben',
  payer: '0x19e7e376e7c213b7e7e7e46cc70a5dd086daff2a',
  authorizer: '0x1563915e194d8cfba1943570603f7606a3115508',
  receiver: '0x5cbdd86a2fa8dc4bddd8a8f69dba48572eec07fb'
}
// x402's own contract, on anvil, returned this id and paid this voucher.
const ID = '9c14625878c1b9e0fabebe086e0b76f63385ec5f265350b867bf813530388a9d'
const R = '3422ec911f72ee804753c7c0107e2c13da9918356ea3c1512d50ff47b416cf3e'
const S = '660e9005ead531672cad2166c7e7bbff9aa239dafd80f1230942d066924d4093'
const VOUCHER = { totalMicro: 400_000, signature: `0x${R}${S}1b` }
const CURVE_ORDER = 0xfffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141n

const provider = voucherSigner(CHAINS.local, newKey())

test('channel ids and vouchers are those of the real contract', (t) => {
  t.is(Buffer.from(channelId(CHAINS.local, CHANNEL)).toString('hex'), ID)
  t.deepEqual(voucherSigner(CHAINS.local, KEY).sign(CHANNEL, 400_000), VOUCHER)
  t.true(provider.verify(CHANNEL, VOUCHER))
})

test('a voucher is valid only for its amount, channel and chain', (t) => {
  for (const totalMicro of [400_001, -1, 0.5, NaN]) t.false(provider.verify(CHANNEL, { ...VOUCHER, totalMicro }))
  for (const field of Object.keys(CHANNEL)) t.false(provider.verify({ ...CHANNEL, [field]: COLLECTOR }, VOUCHER), field)
  t.false(voucherSigner(CHAINS['base-sepolia'], KEY).verify({ ...CHANNEL, chain: 'base-sepolia' }, VOUCHER))
  t.is(provider.sign(CHANNEL, 1), undefined)
  t.is(voucherSigner(CHAINS.base, KEY).sign(CHANNEL, 1), undefined)
})

test('forms of a signature that the contract would refuse are invalid', (t) => {
  const highS = (CURVE_ORDER - BigInt(`0x${S}`)).toString(16)
  for (const digits of [`${R}${highS}1c`, `${R}${S}00`, `${R}${S}`, `${'0'.repeat(128)}1b`, ''])
    t.false(provider.verify(CHANNEL, { ...VOUCHER, signature: `0x${digits}` }), digits)
})

test('the fixed addresses have the checksums of their source, and get no payouts', (t) => {
  const tokens = Object.values(CHAINS).map(({ token }) => token.address)
  const addresses = [...new Set([SETTLEMENT, COLLECTOR, ...tokens])].map(checksummed)
  t.deepEqual(addresses, [
    '0x4020074e9dF2ce1deE5A9C1b5c3f541D02a10003',
    '0x4020806089470a89826cB9fB1f4059150b550004',
    '0x833589fCD6eDb6E08f4c7C32D4f71b54bdA02913',
    '0xaf88d065e77c8cC2239327C5EDb3A432268e5831',
    '0x036CbD53842c5426634e7929541eC2318f3dCF7e'
  ])
  for (const address of addresses) t.is(parseAddress(address), undefined)
})

test('an address from a user needs its checksum', (t) => {
  const good = checksummed(CHANNEL.receiver)
  t.is(parseAddress(good), CHANNEL.receiver)
  for (const text of [CHANNEL.receiver, good.replace('86', '68'), good.slice(2), `0x${'0'.repeat(40)}`, KEY])
    t.is(parseAddress(text), undefined, text)
})
