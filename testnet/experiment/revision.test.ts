import test from 'ava'
import { loadConfig } from '../../node/core/config/load.ts'
import { configuredOptions } from '../../node/jobs/running/host/state-machine.ts'
import { OPEN_NETWORK } from '../../protocol/network/names.ts'
import { protocolOptionsOf } from '../sim/scenario/revision.ts'
import { currentScenario, scenarioFile } from './_scenario.ts'
import { readScenario, readSingleScenario } from './read.ts'

const JOBS = `phases: {measure: 1h}
population: [{class: gpu, count: 4, gpu: "A100:80GB:1"}, {class: user, count: 2}]
workload: {jobs: {every: 1m, duration: 1m}}`

test('the current revision has the options of a real node, in the open network and in a private one', (t) => {
  for (const network of [OPEN_NETWORK, 'lab']) {
    const { config } = loadConfig({}, { SWARM_DATA_DIR: '/nonexistent', SWARM_NETWORK: network })
    const { scenario } = currentScenario(t, JOBS, {}, [`network.private=${network === 'lab'}`])
    t.deepEqual(protocolOptionsOf(scenario), configuredOptions(config))
  }
})

test('the template names the current revision, and has no setting without effect', (t) => {
  const path = `${import.meta.dirname}/template.yaml`
  t.is(readScenario(path).file.revision, 'current')
  t.deepEqual(readSingleScenario(path).warnings, [])
})

test('jobs without a revision get a warning, and cannot use its settings', (t) => {
  const path = scenarioFile(t, JOBS)
  t.regex(readSingleScenario(path).warnings.join(), /outdated.*release 0\.2.*--set revision=current/)
  t.deepEqual(readSingleScenario(path, ['revision=current']).warnings, [])
  for (const setting of [
    'network.private=true',
    'workload.jobs.scheduler=easy',
    'workload.jobs.prefer=cheap',
    'workload.jobs.bids=5'
  ])
    t.throws(() => readSingleScenario(path, [setting]), { message: /needs the current revision/ })
})

for (const [name, ...settings] of [
  ['protocol.swarm.heartbeat', 'protocol.swarm.heartbeat=5s'],
  ['protocol.kad', 'protocol.kad.k=8', 'workload.jobs.discovery=ideal'],
  ['protocol.kad.dialLimit', 'protocol.kad.dialLimit=5s'],
  ['workload.jobs.calls', 'workload.jobs.calls=false'],
  ['workload.jobs.prefer', 'workload.jobs.prefer=cheap', 'workload.jobs.scheduler=fifo'],
  ['workload.jobs.bids', 'workload.jobs.bids=5', 'workload.jobs.scheduler=fifo'],
  ['diurnal', 'diurnal.depth=0.5'],
  ['price', 'population.user.price=2'],
  ['relays', 'population.gpu.relays=1Mbit'],
  ['network.loss', 'network.loss=0.1', 'workload.jobs.scheduler=fifo']
])
  test(`${settings.join(' with ')} is reported to have no effect`, (t) => {
    t.deepEqual(
      currentScenario(t, JOBS, {}, settings).warnings.map((text) => text.split(': no effect')[0]),
      [name]
    )
  })
