import test from 'ava'
import { refusal } from '../../messages/make.ts'
import { bidOf, JOB, specOf, submitOf } from '../_script.ts'
import type { Job } from '../job.ts'
import { ceilingMismatch } from './allowance.ts'
import { CHANNEL, channelTo, Payer, STATEMENT } from './_paying.ts'

const refused = (payer: Payer, spec = specOf()) => payer.offered(['p1'], spec).pass(1_500).job().funnel.examples?.price

test('an offer names what the node pays, never what the submission claims', (t) => {
  const pays = (payer: Payer, needs = {}) =>
    payer
      .input(submitOf(specOf({}, needs)))
      .candidates(['p1'])
      .sent('jobOffer')
      .map(({ body }) => body.needs.pays)
  t.deepEqual(pays(new Payer(CHANNEL)), [CHANNEL])
  t.deepEqual(pays(new Payer(CHANNEL).limit(undefined), { pays: CHANNEL }), [undefined])
  t.deepEqual(pays(new Payer(CHANNEL), { maxPriceMicroPerGpuHour: 5 }), [undefined])
})

test('a bid that cannot be paid is refused with its reason', (t) => {
  t.is(refused(new Payer(CHANNEL).limit(undefined)), 'currency: asked credits, have USD')
  t.is(refused(new Payer({ currency: 'EUR' })), 'currency: asked USD, have EUR')
  t.is(refused(new Payer(CHANNEL), specOf({}, { maxPriceMicroPerGpuHour: 9e9 })), 'limitUnit: asked credits, have USD')
  t.is(refused(new Payer({ currency: 'USD', chain: 'other' })), 'chain: asked local, have other')
  t.is(refused(new Payer(STATEMENT, 100_000)), 'limit: asked 0.120001 USD, have 0.1 USD')
  t.is(refused(new Payer(CHANNEL), specOf({}, { durationMs: 1_800_000 })), 'trust: asked 1.860001 USD, have 1 USD')
})

test('a ceiling binds credits only if a provider was free or asked credits', (t) => {
  const mismatchOf = (currency: string | undefined) => {
    const spec = specOf({ hasCeiling: true, prices: [{ currency, lowestMicro: 0, highestMicro: 5 }] })
    return ceilingMismatch({ spec } as Job, { priceMicroPerGpuHour: 6 })?.field
  }
  t.deepEqual([undefined, 'USD'].map(mismatchOf), ['ceiling', undefined])
})

test('only friends and providers that the job names may send a statement', (t) => {
  const open = () => new Payer(STATEMENT).limit(1e6, false)
  t.is(refused(open()), 'statement: have USD')
  t.is(refused(open(), specOf({ only: [{ label: '--only p1', names: [], peers: ['p1'] }] })), undefined)
  t.is(
    refused(open().report({ type: 'contacts', contacts: { mine: [], friends: { p1: 'anna' }, banned: [] } })),
    undefined
  )
})

test('a gang must fit the limit as a whole', (t) => {
  const { outcome } = new Payer(STATEMENT, 200_000).offered(['p1', 'p2'], specOf({}, { nodes: 2 })).job()
  t.is(outcome?.cause, 'unpaid')
  t.regex(outcome?.detail ?? '', /swarm limit.*need 0.240002 USD/)
})

test('a limit that is lowered between two grants prevents the Commit', (t) => {
  const payer = new Payer(STATEMENT).offered(['p1', 'p2'], specOf({}, { nodes: 2 }))
  t.deepEqual(payer.grant('p1').limit(200_000).grant('p2').job().gangs, {})
})

test('a grant must be paid as its bid', (t) => {
  const payer = new Payer(CHANNEL).offered(['p1'])
  t.like(payer.sent('award')[0]?.body, { payment: CHANNEL, payer: '0xme' })
  t.deepEqual(payer.grant('p1', 7, { payment: STATEMENT }).job().gangs, {})
})

for (const prefer of ['fast', 'cheap'] as const)
  test(`${prefer}: any credits rank before money, which is no spare for a plan without money`, (t) => {
    const payer = new Payer(STATEMENT).input(submitOf(specOf({ prefer }))).candidates(['money', 'dear'])
    payer.receive('money', bidOf({ priceMicroPerGpuHour: 1, payment: STATEMENT }))
    payer.receive('dear', bidOf({ priceMicroPerGpuHour: 9e9 })).pass(200)
    t.deepEqual(
      payer.job().plan.map(({ peer, role }) => `${peer} ${role}`),
      ['dear member', 'money reserve']
    )
  })

test('a plan shows the allowance and the deposit, and a dry run opens no channel', (t) => {
  const payer = new Payer(CHANNEL).offered(['p1'], specOf({ dryRun: true }))
  t.like(payer.job().plan[0], { payment: CHANNEL, allowance: { micro: 1e6, by: 'trust' }, depositMicro: 1e6 })
  t.is(payer.state.accounts, undefined)
})

test('deposits for other providers count against the limit until they are withdrawn', (t) => {
  const payer = new Payer(CHANNEL, 500_000).running(['p0'])
  const forget = () => {
    payer.state = payer.stateMachine.apply(payer.state, { type: 'requester/forgotten', job: JOB, attempt: 1 })
    return payer
  }
  t.regex(refused(forget()) ?? '', /^deposits:/)
  t.is(refused(forget().read('p0', { withdrawableAt: 1 })), undefined)
})

test('a spare that costs more money is taken only if the member declines or stays silent', (t) => {
  const waiting = () => {
    const payer = new Payer(STATEMENT).input(submitOf(specOf({ prefer: 'cheap' }))).candidates(['cheap', 'dear'])
    payer.receive('cheap', bidOf({ priceMicroPerGpuHour: 400_000, payment: STATEMENT }))
    return payer.receive('dear', bidOf(payer.price)).pass(200).grant('dear').pass(1_000)
  }
  const taken = (payer: Payer) => payer.job().gangs[1]?.driver
  t.is(taken(waiting().grant('cheap', 7, { priceMicroPerGpuHour: 400_000 })), 'cheap')
  t.is(taken(waiting().receive('cheap', refusal('award', { job: JOB, attempt: 1 }, { code: 'busy' }))), 'dear')
  t.is(taken(waiting().pass(15_000)), 'dear')
})

test("the deposit for a provider's earlier payout address neither pays for a plan nor blocks it", (t) => {
  const planned = (isWithdrawing: boolean) => {
    const payer = new Payer(CHANNEL, 1_500_000)
    const empty = { currency: 'USD', signedMicro: 0, owedMicro: 0, balanceMicro: 0, isWithdrawing: false }
    const channels = {
      earlier: { ...empty, channel: { ...channelTo('p1'), receiver: '0xold' }, balanceMicro: 900_000, isWithdrawing },
      latest: { ...empty, channel: channelTo('p1') }
    }
    payer.state = payer.stateMachine.apply(payer.state, { type: 'requester/accounted', channels })
    return payer.offered(['p1'], specOf({ dryRun: true })).job().plan[0]
  }
  t.like(planned(false), { allowance: { micro: 600_000, by: 'deposits' }, depositMicro: 600_000 })
  t.like(planned(true), { allowance: { micro: 1e6, by: 'trust' }, depositMicro: 1e6 })
})
