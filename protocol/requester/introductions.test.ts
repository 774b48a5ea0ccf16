import test from 'ava'
import { type Introduction, RefusalCode } from '../messages/messages.ts'
import { book, emptyLedger } from '../reputation/ledger.ts'
import { refusal } from './_messages.ts'
import { Script, specOf, submitOf } from './_script.ts'

const HOUR_MS = 3_600_000
const NEEDS = { durationMs: HOUR_MS, gpus: { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1 } }

/** A job waits for three busy providers. `known` and three friends owe its requester something. */
function waiting(): Script {
  const script = new Script()
  const passed = { wallMs: script.wallMs, tookMs: 5 * HOUR_MS }
  script.reputation = book(
    emptyLedger(),
    ['known', 'f1', 'f2', 'f3'].map((peer) => ({ peer, ...passed }))
  )
  script.input(submitOf(specOf({ waitMs: HOUR_MS }, NEEDS))).candidates(['late', 'soon', 'known'])
  const busy = (retryAfterMs: number) => refusal(RefusalCode.busy, { final: false, retryAfterMs, line: 2 })
  return script.receive('late', busy(50_000)).receive('soon', busy(10_000)).receive('known', busy(5_000)).pass(1_000)
}

test('a job that waits asks friends for a place where it would be a stranger, also if it has one elsewhere', (t) => {
  const asked = waiting()
    .sent('jobOffer')
    .filter(({ body }) => body.introduceAt !== undefined)
  t.deepEqual(asked.map(({ to }) => to).sort(), ['f1', 'f2', 'f3'])
  t.deepEqual(
    asked.map(({ body }) => body.introduceAt),
    [
      ['soon', 'late'],
      ['late', 'soon'],
      ['soon', 'late']
    ]
  )
})

test('it shows one introduction to each provider, and none for which it has not asked', (t) => {
  const script = waiting()
  const { job } = script.job()
  const shown = (from: string, at: string): string[] => {
    const terms = { unitMs: HOUR_MS, expiresAt: script.wallMs + HOUR_MS }
    const introduction: Introduction = { type: 'introduction', job, attempt: 1, to: 'me', at, ...terms }
    return script
      .receive(from, introduction)
      .sent('introductionShown')
      .map(({ to }) => to)
  }
  t.deepEqual(shown('f1', 'soon'), ['soon'])
  t.deepEqual(shown('f2', 'late'), ['late'])
  t.deepEqual(shown('f3', 'soon'), [])
  t.deepEqual(shown('f3', 'elsewhere'), [])
})
