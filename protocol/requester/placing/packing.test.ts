import test from 'ava'
import type { JobSpec } from '../../job-spec.ts'
import { PACKING_GRACE_MS } from '../../limits.ts'
import type { Bid } from '../../messages/messages.ts'
import { bidOf, Script, specOf, submitOf } from '../_script.ts'

/** A job that was offered to `empty` and `full`. */
function offered(spec = specOf(), isPrivate = true): Script {
  const script = new Script().report({ type: 'paymentPolicy', monthlyLimit: undefined, isPrivate })
  return script.input(submitOf(spec)).candidates(['empty', 'full'])
}

function winner(full: Partial<Bid>, empty: Partial<Bid>, spec?: JobSpec, isPrivate?: boolean): string | undefined {
  return offered(spec, isPrivate).receive('empty', bidOf(empty)).receive('full', bidOf(full)).job().awards[0]
}

const CASES: Array<[string, Partial<Bid>, string, JobSpec?]> = [
  ['an equal bid', {}, 'full'],
  ['an equal bid, for a job that prefers a low cost', {}, 'full', specOf({ prefer: 'cheap' })],
  ['a higher price', { priceMicroPerGpuHour: 2 }, 'empty'],
  ['an environment to build', { startWaitMs: 20_000 }, 'empty'],
  ['a slower link', { transferBytesPerSecond: 1_000 }, 'empty', specOf({}, { archiveBytes: 1_000_000 })]
]

for (const [title, bid, expected, spec] of CASES)
  test(`if the fuller machine has ${title}, the job goes to the ${expected} one`, (t) => {
    const price = { priceMicroPerGpuHour: 1 }
    t.is(winner({ ...price, gpusLeft: 0, ...bid }, { ...price, gpusLeft: 3 }, spec), expected)
  })

test('the fewest GPUs left win whatever the hash says, and a bid without a number comes last', (t) => {
  t.is(winner({ gpusLeft: 1 }, { gpusLeft: 2 }), 'full')
  t.is(winner({ gpusLeft: 2 }, { gpusLeft: 1 }), 'empty')
  t.is(winner({ gpusLeft: 7 }, {}), 'full')
  t.is(winner({}, { gpusLeft: 7 }), 'empty')
})

test("fullness counts neither for a service's replica, nor from a stranger", (t) => {
  const matters = (spec: JobSpec, isPrivate: boolean): boolean =>
    winner({ gpusLeft: 0 }, { gpusLeft: 3 }, spec, isPrivate) !==
    winner({ gpusLeft: 3 }, { gpusLeft: 0 }, spec, isPrivate)
  t.false(matters(specOf({}, { isService: true }), true))
  t.false(matters(specOf(), false))
})

test('the requester waits a moment for the bid and the grant of a fuller machine', (t) => {
  const script = offered().receive('empty', bidOf({ gpusLeft: 3 }))
  script.pass(250).receive('full', bidOf({ gpusLeft: 0 }))
  script.grant('empty').pass(250).grant('full')
  t.like(script.sent('commit'), [{ to: 'full' }])
})

test('a silent machine delays a job only briefly, and not at all if the job fills its provider', (t) => {
  const stateAfter = (gpusLeft: number, ms: number): string =>
    offered().receive('empty', bidOf({ gpusLeft })).pass(ms).job().state
  t.is(stateAfter(3, PACKING_GRACE_MS), 'awarding')
  t.is(stateAfter(0, 100), 'awarding')
  const script = offered()
    .receive('empty', bidOf({ gpusLeft: 3 }))
    .receive('full', bidOf({ gpusLeft: 0 }))
  t.is(script.grant('empty').pass(PACKING_GRACE_MS).job().state, 'committing')
})
