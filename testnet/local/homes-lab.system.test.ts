/** Eight providers behind one address, as in a university's lab. */
import test from 'ava'
import { WAITING } from './_programs.ts'
import { signalProgram } from './_processes.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'

let stage: Stage

test.before(async () => {
  if (NEEDS.includes(':')) return
  stage = await Stage.up({ providers: 8, requesters: 1, seed: 22, homes: { nat: 'easy', perHome: 8 } })
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
})

it(`${NEEDS} providers behind one address are all found, and reach each other in their own network`, async (t) => {
  // The stage is up only once its requester has found all eight.
  const { requester } = stage
  const job = await stage.submit(requester, WAITING, { nodes: 2 })
  const { program } = await stage.waitForProgram(requester, job)
  // A relay may answer first.
  await stage.event(
    requester,
    ({ event, job: of, state, kind }) => event === 'network:path' && of === job && state === 'up' && kind === 'lan',
    'a way between two providers in their own network'
  )
  signalProgram(program)
  const { outcome } = await stage.waitForEnd(requester, job)
  t.is(outcome?.cause, 'succeeded', outcome?.detail)
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})
