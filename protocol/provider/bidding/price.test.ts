import test from 'ava'
import { advertMismatch } from '../../fit/advert.ts'
import type { Award, Requirements } from '../../messages/messages.ts'
import type { ProviderSettings } from '../../provider-settings.ts'
import { Bench } from '../_bench.ts'
import { awardOf, JOB, NEEDS, REQUESTER, SETTINGS, TRACE } from '../_fixtures.ts'
import { PAID_AWARD, PaidBench, PAYING, PAYMENT, WALLET } from '../lease/_paid.ts'

function answerOf(bench: Bench, needs: Requirements): string {
  bench.hear(REQUESTER, { type: 'jobOffer', job: JOB, attempt: 1, name: '', needs, addrs: [], trace: TRACE, oneIn: 0 })
  const bid = bench.sent('bid')[0]?.body
  if (bid === undefined) return `refused: ${bench.sent('refusal')[0]?.body.field}`
  return [bid.priceMicroPerGpuHour / 1e6, ...Object.values(bid.payment ?? {})].join(' ')
}

const friends = [REQUESTER]
const charged = { friends, chargeFriends: true }
const deputyUsers = { [REQUESTER]: 'her laptop' }
const noWallet = { ...NEEDS, pays: { currency: 'USD' } }
const limited = (most: number): Requirements => ({ ...PAYING, limitUnit: 'USD', maxPriceMicroPerGpuHour: most })

const CASES: Array<[string, Partial<ProviderSettings>, Requirements, string]> = [
  ['a stranger with a wallet', {}, PAYING, '3.6 USD base'],
  ['a stranger without one', {}, noWallet, 'refused: chain'],
  ['a stranger on another chain', {}, { ...NEEDS, pays: { ...PAYMENT, chain: 'local' } }, 'refused: chain'],
  [
    'a chain with another currency',
    { currency: 'EUR' },
    { ...NEEDS, pays: { ...PAYMENT, currency: 'EUR' } },
    'refused: chain'
  ],
  ['another currency', { currency: 'EUR' }, PAYING, 'refused: currency'],
  ['a node without money', {}, NEEDS, 'refused: currency'],
  ['a node without money at the price 0', { priceMicroPerGpuHour: 0 }, NEEDS, '0'],
  ['a friend without money, with a price limit', { friends }, { ...NEEDS, maxPriceMicroPerGpuHour: 1 }, '0'],
  ['a charged friend', charged, PAYING, '3.6 USD'],
  ['a charged friend without money', charged, NEEDS, 'refused: currency'],
  ["the owner's other machine", { ...charged, owners: friends }, PAYING, '0'],
  ["a friend's deputy", { friends, deputyUsers }, NEEDS, '0'],
  ["a charged friend's deputy that offers money", { ...charged, deputyUsers }, PAYING, 'refused: currency'],
  ["a stranger's deputy with a wallet", { deputyUsers }, PAYING, 'refused: currency'],
  ['a peer that is allowed by name', { allow: friends }, noWallet, '3.6 USD'],
  [
    'test tokens without a channel',
    { ...charged, currency: 'TEST' },
    { ...NEEDS, pays: { currency: 'TEST' } },
    'refused: chain'
  ],
  ['a sufficient limit', {}, limited(3_600_000), '3.6 USD base'],
  ['a lower limit', {}, limited(3_599_999), 'refused: priceMicroPerGpuHour'],
  ['a limit in credits', {}, { ...PAYING, maxPriceMicroPerGpuHour: 9e6 }, 'refused: limitUnit']
]

for (const [who, settings, needs, answer] of CASES)
  test(`${who} gets "${answer}"`, (t) => t.is(answerOf(new PaidBench(settings), needs), answer))

test('a private network allows statements, and test tokens go through a channel even for friends', (t) => {
  const inLab = new PaidBench().report({ type: 'paymentPolicy', monthlyLimit: undefined, isPrivate: true })
  t.is(answerOf(inLab, noWallet), '3.6 USD')
  const pays = { currency: 'TEST', chain: 'local' }
  const testing = new PaidBench({ ...charged, currency: 'TEST' }).report({
    type: 'wallet',
    wallet: { ...WALLET, ...pays }
  })
  t.is(answerOf(testing, { ...NEEDS, pays }), '3.6 TEST local')
})

test('a provider that cannot read its chain refuses only channels, until it can again', (t) => {
  const cut = (settings = {}) =>
    new PaidBench(settings).report({ type: 'wallet', wallet: { ...WALLET, isChainUnreadable: true } })
  t.deepEqual(cut().did('advertise')[0]?.advert.payment, { currency: 'USD' })
  t.is(answerOf(cut(), PAYING), 'refused: payment')
  t.is(answerOf(cut({ allow: friends }), PAYING), 'refused: payment', 'a channel does not turn into a statement')
  t.like(cut().hear(REQUESTER, awardOf(PAID_AWARD)).sent('refusal'), [{ body: { have: 'no working RPC endpoint' } }])
  t.is(answerOf(cut(charged), PAYING), '3.6 USD')
  t.is(answerOf(cut({ friends }), PAYING), '0')
  const back = cut().report({ type: 'wallet', wallet: WALLET })
  t.deepEqual(back.did('advertise')[0]?.advert.payment, PAYMENT)
  t.is(answerOf(back, PAYING), '3.6 USD base')
})

test('a refusal states the price if the job may start here later', (t) => {
  const offer = { type: 'jobOffer', job: JOB, attempt: 1, name: '', trace: TRACE, oneIn: 0, asksPrice: true } as const
  const priceIn = (bench: Bench, needs: Requirements) =>
    bench.hear(REQUESTER, { ...offer, needs, addrs: [] }).sent('refusal')[0]?.body.price?.priceMicroPerGpuHour
  const cut = new PaidBench().report({ type: 'wallet', wallet: { ...WALLET, isChainUnreadable: true } })
  t.is(priceIn(cut, PAYING), 3_600_000)
  t.is(priceIn(new PaidBench(), NEEDS), 3_600_000)
  t.is(priceIn(new PaidBench(), { ...NEEDS, region: 'mars' }), undefined)
})

test('credits never turn into money', (t) => {
  t.is(answerOf(new Bench(), PAYING), '3.6')
  t.is(answerOf(new Bench(), limited(9e6)), 'refused: limitUnit')
  t.like(new Bench().hear(REQUESTER, awardOf(PAID_AWARD)).sent('refusal'), [{ body: { field: 'currency' } }])
})

test('an Award cannot change how or how much it pays', (t) => {
  const refused = (award: Partial<Award>): unknown =>
    new PaidBench().hear(REQUESTER, awardOf(award)).sent('refusal')[0]?.body.field
  t.is(refused({ needs: PAYING }), 'currency')
  t.is(refused({ ...PAID_AWARD, payment: { currency: 'USD' } }), 'chain')
  t.is(refused({ needs: PAYING, payment: PAYMENT }), 'chain')
  t.is(refused({ ...PAID_AWARD, priceMicroPerGpuHour: 1 }), 'priceMicroPerGpuHour')
})

test("a deputy's Award cannot pay either", (t) => {
  const bench = new PaidBench({ deputyUsers }).hear(REQUESTER, awardOf(PAID_AWARD))
  t.like(bench.sent('refusal'), [{ body: { field: 'currency' } }])
})

test('a valid bid in credits does not lower a new price in dollars', (t) => {
  const bench = new Bench().report({ type: 'wallet', wallet: WALLET })
  answerOf(bench, PAYING)
  const settings = { ...SETTINGS, priceMicroPerGpuHour: 5e6, currency: 'USD' }
  bench.feed({ type: 'command', command: { type: 'setProvider', settings } })
  t.like(bench.hear(REQUESTER, awardOf(PAID_AWARD)).sent('refusal'), [{ body: { have: '5000000' } }])
})

test("the advert follows the wallet, and a job's price limit does not hide it from friends", (t) => {
  const bench = new PaidBench()
  const { advert } = bench.did('advertise')[0]!
  t.deepEqual(advert.payment, PAYMENT)
  t.is(advertMismatch({ ...NEEDS, maxPriceMicroPerGpuHour: 1 }, advert), undefined)
  t.deepEqual(bench.report({ type: 'wallet', wallet: undefined }).did('advertise')[0]?.advert.payment, {
    currency: 'USD'
  })
})
