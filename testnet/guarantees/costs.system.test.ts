/** Every workload shows its price at first, its rate while it runs, and afterwards the sum of its receipts, also after a restart. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import ava from 'ava'
import { responseJson } from '../../node/app/http/client.ts'
import type { Cost } from '../../node/jobs/costs/job-cost.ts'
import { DOWNLOAD_MS } from '../../node/lease/environment/_downloads.ts'
import { NEEDS, test } from '../rootless/_test.ts'
import { missingSitePrerequisites } from '../rootless/site.ts'
import { Network, type Placement } from './_network.ts'
import { type Work, type WorkloadName, WORKLOADS } from './_workloads.ts'

interface Row {
  workload: WorkloadName
  name: string
  /** The command with its `show` and `list`. */
  noun: string
  fields?: Work['fields']
}

const ROWS: Record<WorkloadName | 'map of a step', Row> = {
  job: { workload: 'job', name: 'single', noun: 'job' },
  'per-node': { workload: 'per-node', name: 'pair', noun: 'job' },
  step: { workload: 'step', name: 'night', noun: 'pipeline' },
  trial: { workload: 'trial', name: 'search', noun: 'tune' },
  map: { workload: 'map', name: 'render', noun: 'map' },
  'map of a step': { workload: 'map', name: 'outer-inner', noun: 'pipeline', fields: { maxTime: '10m' } },
  service: { workload: 'service', name: 'chat', noun: 'serve' },
  'fine-tuning': { workload: 'fine-tuning', name: 'adapter', noun: 'job' }
}
const PLACEMENTS = Object.values(ROWS).map(({ workload }): Placement => ({ workload, sandbox: 'full' }))
const PATIENCE_MS = 180_000

let network: Network

if (missingSitePrerequisites().length === 0) {
  ava.before(async (t) => {
    t.timeout(DOWNLOAD_MS)
    network = new Network()
    await network.up(PLACEMENTS)
    await network.charge(PLACEMENTS, 'paid')
    await network.requester.ok('limit', '100USD')
  })
  ava.after.always(async () => await network.down())
}

for (const [title, row] of Object.entries(ROWS))
  test(`${NEEDS} ${title}: its price and rate are shown, and then the sum of its receipts`, async (t) => {
    t.timeout(2 * PATIENCE_MS)
    const { workload, name, noun, fields = {} } = row
    const { requester } = network
    mkdirSync(network.folderOf(name))
    writeFileSync(join(network.folderOf(name), 'wait.py'), 'import time\ntime.sleep(600)\n')
    const submitted = await network.start({ workload, sandbox: 'full' }, { name, command: 'python wait.py', fields })
    const { nodes = 1 } = WORKLOADS[workload]
    t.regex(submitted, new RegExp(`price: 1.00 USD per hour.*at ${nodes}.00 USD per hour for one`, 's'))
    t.regex(submitted, nodes === 1 ? /monthly limit .* pays for about 4 d [34] h/ : /pays for about 2 d [12] h/)
    await until(async () => (await costOf(row))?.microPerHour === nodes * 1_000_000)
    const shown = await requester.ok(noun, 'show', shownName(row))
    t.regex(shown, /price.* 1.00 USD per hour for each/)
    t.regex(shown, new RegExp(`USD so far, ${nodes}.00 USD per hour`))
    t.regex(await requester.ok(noun, 'list'), new RegExp(`USD \\+ ${nodes}.00 USD/h`))

    // A service that is stopped is forgotten.
    if (noun === 'serve') await requester.ok('serve', 'scale', name, '0')
    else await requester.ok(noun, 'stop', shownName(row))
    await until(async () => (await costOf(row))?.isEstimate === undefined)
    t.deepEqual(await costOf(row), await billed(row))
    if (noun !== 'map') return
    const { spentMicro } = await billed(row)
    t.like(await requester.json('map', 'show', name), { money: [{ spentMicro }] })
  })

test(`${NEEDS} all costs are the same after a restart of the node`, async (t) => {
  t.timeout(PATIENCE_MS)
  await network.requester.ok('stop', '--force')
  await network.requester.start()
  for (const row of Object.values(ROWS)) t.deepEqual(await costOf(row), await billed(row), row.name)
})

/** The map `outer-inner` is the step `inner` of the pipeline `outer`. */
function shownName({ name }: Row): string {
  return name.replace(/-.*/, '')
}

async function costOf(row: Row): Promise<Cost | undefined> {
  const shown = await network.requester.json<{ cost?: Cost[]; view?: { cost?: Cost[] } }>(
    row.noun,
    'show',
    shownName(row)
  )
  return (shown.view ?? shown).cost?.[0]
}

async function billed({ name }: Row): Promise<Cost> {
  const jobs = (await network.jobs(name)).map(({ job }) => job)
  const { receipts } = await responseJson(network.client().receipts.$get({ query: {} }))
  const amounts = receipts.filter(({ job }) => jobs.includes(job)).map(({ amountMicro }) => amountMicro)
  return { currency: 'USD', spentMicro: amounts.reduce((sum, micro) => sum + micro, 0), microPerHour: 0 }
}

async function until(isMet: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + PATIENCE_MS
  while (!(await isMet())) {
    if (performance.now() > deadline) throw new Error(`not met in time: ${isMet.toString()}`)
    await sleep(500)
  }
}
