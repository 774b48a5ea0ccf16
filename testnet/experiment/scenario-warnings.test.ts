import test from 'ava'
import { loadConfig } from '../../node/core/config/load.ts'
import { configuredOptions } from '../../node/jobs/running/host/state-machine.ts'
import { OPEN_NETWORK } from '../../protocol/network/names.ts'
import { protocolOptionsOf } from '../sim/machines/protocol-options.ts'
import { scenarioOf } from './_scenario.ts'
import { readSingleScenario } from './read.ts'

const JOBS = `phases: {measure: 1h}
population: [{class: gpu, count: 4, gpu: "A100:80GB:1"}, {class: user, count: 2}]
workload: {jobs: {every: 1m, duration: 1m}}`

test('the template has no setting without effect', (t) => {
  t.deepEqual(readSingleScenario(`${import.meta.dirname}/template.yaml`).warnings, [])
})

test('the fields that selected a protocol are refused', (t) => {
  t.deepEqual(scenarioOf(t, JOBS).warnings, [])
  t.throws(() => scenarioOf(t, `revision: current\n${JOBS}`), { message: /revision/ })
  t.throws(() => scenarioOf(t, JOBS.replace('every', 'calls: true, every')), { message: /calls/ })
})

test('simulated nodes have the options of a real node, in the open network and in a private one', (t) => {
  for (const network of [OPEN_NETWORK, 'lab']) {
    const { config } = loadConfig({}, { SWARM_DATA_DIR: '/nonexistent', SWARM_NETWORK: network })
    const { scenario } = scenarioOf(t, JOBS, {}, [`network.private=${network === 'lab'}`])
    t.deepEqual(protocolOptionsOf(scenario), configuredOptions(config))
  }
})

for (const [name, ...settings] of [
  ['protocol.swarm.heartbeat', 'protocol.swarm.heartbeat=5s'],
  ['protocol.kad', 'protocol.kad.k=8', 'workload.jobs.discovery=ideal'],
  ['protocol.kad.dialLimit', 'protocol.kad.dialLimit=5s'],
  ['workload.jobs.prefer', 'workload.jobs.prefer=cheap', 'workload.jobs.scheduler=fifo'],
  ['workload.jobs.bids', 'workload.jobs.bids=5', 'workload.jobs.scheduler=fifo'],
  ['diurnal', 'diurnal.depth=0.5'],
  ['price', 'population.user.price=2'],
  ['relays', 'population.gpu.relays=1Mbit'],
  ['network.loss', 'network.loss=0.1', 'workload.jobs.scheduler=fifo']
])
  test(`${settings.join(' with ')} is reported to have no effect`, (t) => {
    t.deepEqual(
      scenarioOf(t, JOBS, {}, settings).warnings.map((text) => text.split(': no effect')[0]),
      [name]
    )
  })
