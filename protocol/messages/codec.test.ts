import test from 'ava'
import { samples } from './_samples.ts'
import { decodeBody, encodeBody, MalformedError } from './codec.ts'
import type { Award, Commit, Message, Progress, Result } from './messages.ts'

const nested = (): never => {
  throw new Error('nothing nested')
}
const trip = (over: Partial<Progress>): Progress =>
  decodeBody('progress', encodeBody({ ...(samples.progress as Progress), ...over }, nested), nested) as Progress

test('metrics may be any double, also NaN, infinities and counts beyond 2^53', (t) => {
  const metrics = { loss: NaN, high: Infinity, low: -Infinity, large: 1e300, small: 5e-324, zero: 0 }
  t.deepEqual(trip({ metrics }).metrics, metrics)
  t.deepEqual(trip({ metrics: {} }).metrics, {})
  t.is(trip({ step: Number.MAX_SAFE_INTEGER }).step, Number.MAX_SAFE_INTEGER)
})

test('a metric can be called `constructor`', (t) => {
  t.deepEqual(Object.entries(trip({ metrics: { constructor: 1 } }).metrics), [['constructor', 1]])
})

test('a Result contains the last report, also with a diverged loss', (t) => {
  const lastReport = { number: 4, metrics: { loss: NaN, epoch: 2 }, step: 200 }
  const bytes = encodeBody({ ...(samples.result as Result), lastReport }, nested)
  t.deepEqual((decodeBody('result', bytes, nested) as Result).lastReport, lastReport)
})

test('too many metrics, names with spaces or control characters, and steps beyond safe integers are malformed', (t) => {
  const many = Object.fromEntries(Array.from({ length: 33 }, (_, at) => [`m${at}`, at]))
  for (const metrics of [many, { 'a b': 1 }, { '\u001b[2J': 1 }, { ['x'.repeat(65)]: 1 }])
    t.throws(() => trip({ metrics }), { instanceOf: MalformedError, message: /progress\.metrics/ })
  t.throws(() => trip({ step: 2 ** 60 }), { instanceOf: MalformedError })
})

test('a Commit with too many data sets, a name that is no folder name, or the same name twice is malformed', (t) => {
  const commit = samples.commit as Commit
  const grant = commit.members[0]!.grant
  const manifest = { sha256: 'a'.repeat(64), sizeBytes: 1 }
  const trip = (names: string[]): number => {
    const data = names.map((name) => ({ name, manifest, sizeBytes: 0 }))
    const bytes = encodeBody({ ...commit, data }, () => Uint8Array.of(1))
    return (decodeBody('commit', bytes, () => grant) as Commit).data.length
  }
  const names = Array.from({ length: 32 }, (_, at) => `set-${at}`)
  t.is(trip(names), 32)
  for (const wrong of [[...names, 'one-more'], ['../up'], ['twice', 'twice']])
    t.throws(() => trip(wrong), { instanceOf: MalformedError, message: /commit\.data/ })
})

test('currencies, chains, addresses and vouchers have one spelling, which is safe in keys and on terminals', (t) => {
  const { award, leaseGrant, leaseRenew, usageReceipt } = samples
  const { needs } = award as Award
  const address = `0x${'ab'.repeat(20)}`
  const wrong = {
    'payment.currency': { ...usageReceipt, unitTime: undefined, payment: { currency: '' } },
    'payment.chain': { ...award, payment: { currency: 'USD', chain: 'base/x' } },
    'needs.pays.currency': { ...award, needs: { ...needs, pays: { currency: 'credits' } } },
    'needs.limitUnit': { ...award, needs: { ...needs, limitUnit: '\u001b[2J' } },
    payer: { ...award, payer: address.replace('a', 'A') },
    'payee.authorizer': { ...leaseGrant, payee: { receiver: address, authorizer: '' } },
    'voucher.signature': { ...leaseRenew, voucher: { totalMicro: 1, signature: address } }
  }
  for (const [field, body] of Object.entries(wrong)) {
    const bytes = encodeBody(body as Message, nested)
    t.like(
      t.throws(() => decodeBody(body.type, bytes, nested)),
      { field: `${body.type}.${field}` }
    )
  }
})
