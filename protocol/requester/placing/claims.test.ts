import test from 'ava'
import type { JobSpec } from '../../job-spec.ts'
import { type Refusal, RefusalCode, WITHDRAWS_CLAIM_FIELD } from '../../messages/messages.ts'
import { refusal } from '../_messages.ts'
import { Script, specOf, submitOf } from '../_script.ts'

/** The claims of a job for two providers, after `p0`, `p1`, … have answered that they are busy. */
function claims(answers: Array<Partial<Refusal>>, more: Partial<JobSpec> = {}): unknown[] {
  const spec = specOf({ waitMs: 600_000, ...more })
  const script = new Script().input(submitOf({ ...spec, needs: { ...spec.needs, nodes: 2 } }))
  script.candidates(answers.map((_, index) => `p${index}`))
  for (const [index, answer] of answers.entries())
    script.receive(`p${index}`, refusal(RefusalCode.busy, { final: false, retryAfterMs: 60_000, line: 1, ...answer }))
  const offers = script.pass(1_000).sent('jobOffer')
  return offers.flatMap(({ to, body: { turn } }) => (turn?.claimInMs === undefined ? [] : [[to, turn.claimInMs]]))
}

test('a gang claims the earliest providers, from the time at which the last of them is free', (t) => {
  t.deepEqual(claims([{ startsInMs: 30 }, { startsInMs: 10 }, { startsInMs: 20 }]), [
    ['p1', 20],
    ['p2', 20]
  ])
})

test('a gang claims nothing unless enough providers state a time', (t) => {
  t.deepEqual(claims([{ startsInMs: 10 }, {}]), [])
})

test('a provider above the price ceiling is not claimed', (t) => {
  const expensive = { startsInMs: 10, price: { priceMicroPerGpuHour: 2 } }
  const ceiling = { hasCeiling: true, prices: [{ lowestMicro: 1, highestMicro: 1 }] }
  t.deepEqual(claims([expensive, { startsInMs: 20 }, { startsInMs: 30 }], ceiling), [
    ['p1', 30],
    ['p2', 30]
  ])
})

/** The providers at which a job withdraws its claim, when its second offer gets these answers. It had claimed `p0`. */
function withdrawals(answers: Record<string, Partial<Refusal>>): string[] {
  const gpus = { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 2 }
  const script = new Script().input(submitOf(specOf({ waitMs: 600_000 }, { gpus })))
  const answer = (round: Record<string, Partial<Refusal>>): string[] => {
    while (script.job().state !== 'offered') script.pass(100)
    const busy = { attempt: script.job().attempt, final: false, retryAfterMs: 60_000, line: 1 }
    script.candidates(['p0', 'p1'])
    for (const [peer, fields] of Object.entries(round))
      script.receive(peer, refusal(RefusalCode.busy, { ...busy, ...fields }))
    const sent = script.pass(5_000).sent('refusal')
    return sent.filter(({ body }) => body.field === WITHDRAWS_CLAIM_FIELD).map(({ to }) => to)
  }
  answer({ p0: { startsInMs: 10 }, p1: { startsInMs: 20 } })
  return answer(answers)
}

const SECOND_ANSWERS: Array<[string, Record<string, Partial<Refusal>>, string[]]> = [
  ['stays where it is', { p0: { startsInMs: 10 }, p1: { startsInMs: 20 } }, []],
  ['moves is withdrawn', { p0: { startsInMs: 30 }, p1: { startsInMs: 20 } }, ['p0']],
  ['no provider allows any more is withdrawn', { p0: {}, p1: {} }, ['p0']],
  ['has no alternative survives a lost answer', { p1: {} }, []]
]

for (const [title, answers, expected] of SECOND_ANSWERS)
  test(`a claim that ${title}`, (t) => {
    t.deepEqual(withdrawals(answers), expected)
  })
