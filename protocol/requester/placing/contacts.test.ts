import test from 'ava'
import type { Report } from '../../inputs.ts'
import { JOB, Script, specOf } from '../_script.ts'

const PEERS = ['p1', 'p2']
const only = [{ label: '--only', names: [], peers: PEERS }]
const spec = specOf({ only }, { nodes: 2 })
const awarding = () => new Script().offered(PEERS, spec).pass(200)
const committing = () => awarding().grant('p1').grant('p2')
const STATES = {
  planned: () => new Script().offered(PEERS, { ...spec, confirm: true }).pass(200),
  awarding,
  committing,
  forming: () => committing().lease('p1').lease('p2'),
  running: () => committing().lease('p1').lease('p2').started(PEERS, committing().job().commit!.driver)
}
const EXCLUSIONS: Record<string, (peer: string) => Report> = {
  'a ban': (peer) => ({ type: 'contacts', contacts: { mine: [], friends: {}, banned: [peer] } }),
  'a second rule': (peer) => ({
    type: 'jobRules',
    job: JOB,
    rules: [{ label: 'dataset', names: [], peers: PEERS.filter((each) => each !== peer) }]
  })
}

for (const [change, excluding] of Object.entries(EXCLUSIONS))
  test(`${change} that excludes a chosen provider ends the attempt, unless the program already runs`, (t) => {
    for (const [state, reach] of Object.entries(STATES)) {
      const script = reach()
      t.like(script.report(excluding('other')).job(), { state })
      t.is(script.report(excluding('p2')).job().state === state, state === 'running', state)
    }
  })

test('a rule is not added to a job that has it, or that is unknown', (t) => {
  for (const job of [JOB, 'j-unknown'])
    t.deepEqual(awarding().report({ type: 'jobRules', job, rules: only }).state.addedRules ?? {}, {})
})
