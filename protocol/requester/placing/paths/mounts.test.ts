import test from 'ava'
import { Feature } from '../../../fit/features.ts'
import { GOSSIP_GRACE_MS } from '../../../limits.ts'
import { bidOf, Script, specOf, submitOf, versions } from '../../_script.ts'

const MOUNTING = bidOf({ versions: { ...versions, features: [Feature.inPlace] }, startWaitMs: 500 })

/** The provider that cannot mount the paths bids first, and would start sooner. */
function offered(spec = specOf({ inPlace: true })): Script {
  return new Script().input(submitOf(spec)).candidates(['plain', 'mounting']).receive('plain', bidOf())
}

test('a provider that cannot mount the paths comes last, and is no spare', (t) => {
  const script = offered().pass(400).receive('mounting', MOUNTING)
  t.deepEqual(script.job().awards, ['mounting'])
  t.like(script.job().plan[1], { peer: 'plain', role: 'reserve', lacksPaths: true })
})

test('it gets the job if no other answers, and the plan says what it lacks', (t) => {
  const script = offered().pass(GOSSIP_GRACE_MS + 100)
  t.like(script.job().plan, [{ peer: 'plain', role: 'member', lacksPaths: true }])
})

test('a job that does not run in place takes the faster provider', (t) => {
  const { plan } = offered(specOf()).receive('mounting', MOUNTING).job()
  t.like(plan[0], { peer: 'plain', role: 'member', lacksPaths: undefined })
})

const SHARING = bidOf({ versions: { ...versions, features: [Feature.shared] }, startWaitMs: 500 })

function offeredToThree(last: typeof SHARING): Script {
  const spec = specOf({ oneDirectory: true })
  return new Script()
    .input(submitOf({ ...spec, needs: { ...spec.needs, nodes: 2 } }))
    .candidates(['plain', 'sharing', 'last'])
    .receive('plain', bidOf())
    .receive('sharing', SHARING)
    .pass(400)
    .receive('last', last)
}

test('a provider that cannot share a directory comes last, and is no spare', (t) => {
  const { awards, plan } = offeredToThree(SHARING).job()
  t.deepEqual(awards.toSorted(), ['last', 'sharing'])
  t.like(plan[2], { peer: 'plain', role: 'reserve', lacksSharing: true })
})

test('it becomes a member if too few others can share, and the plan says so', (t) => {
  const { plan } = offeredToThree(bidOf({ startWaitMs: 60_000 }))
    .pass(GOSSIP_GRACE_MS)
    .job()
  t.like(plan, [
    { peer: 'sharing', role: 'member', lacksSharing: undefined },
    { peer: 'plain', role: 'member', lacksSharing: true }
  ])
})
