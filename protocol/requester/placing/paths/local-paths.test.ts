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
