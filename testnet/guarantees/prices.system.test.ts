/**
 * Each workload is submitted to busy providers, which then raise their price. It waits and says why, and starts when the
 * price is back. `TEST_ROWS='map|trial'` runs only the rows whose titles match.
 */
import { mkdirSync } from 'node:fs'
import ava from 'ava'
import type { JobView } from '../../node/jobs/job.ts'
import { DOWNLOAD_MS } from '../../node/lease/environment/_downloads.ts'
import { NEEDS, test } from '../rootless/_test.ts'
import { missingSitePrerequisites } from '../rootless/site.ts'
import { Network, type Placement, providersOf } from './_network.ts'
import { type Work, type WorkloadName, WORKLOADS } from './_workloads.ts'

interface Case {
  workload?: WorkloadName
  fields?: Work['fields']
  /** Commands that make it submit a new job after the price has risen. */
  later?: (name: string) => string[][]
  show: string[]
}

const BLOCKER = 'busy-full'
const AS_JOB = { fields: { wait: '1h' }, show: ['job', 'show'] }

const CASES: Record<WorkloadName | 'waiting job', Case> = {
  job: AS_JOB,
  'waiting job': { ...AS_JOB, workload: 'job', fields: { wait: '1h', after: BLOCKER } },
  'per-node': AS_JOB,
  step: { fields: { wait: '1h', after: BLOCKER }, show: ['pipeline', 'show'] },
  trial: { later: (name) => stopAndResume('tune', name), show: ['tune', 'show'] },
  map: { later: (name) => stopAndResume('map', name), show: ['map', 'show'] },
  service: { later: (name) => ['0', '1'].map((count) => ['serve', 'scale', name, count]), show: ['serve', 'show'] },
  'fine-tuning': AS_JOB
}

type Row = Placement & Case & { title: string; name: string }

const ROWS = Object.entries(CASES)
  .map(
    ([title, each], at): Row => ({
      ...each,
      title,
      workload: each.workload ?? (title as WorkloadName),
      sandbox: 'full',
      name: `p${at}`
    })
  )
  .filter(({ title }) => new RegExp(process.env['TEST_ROWS'] ?? '').test(title))
const PROVIDERS = [...new Set(ROWS.flatMap(providersOf))]

let network: Network
/** What each row showed while the price was too high. */
const whileDear = new Map<Row, { text: string; jobs: JobView[] }>()

if (missingSitePrerequisites().length === 0) {
  ava.before(async (t) => {
    t.timeout(DOWNLOAD_MS)
    network = new Network()
    await network.up(ROWS)
    await network.charge(ROWS, 'paid')
    await network.requester.ok('limit', '1000USD')
    await network.occupy('full')
    for (const row of ROWS) {
      mkdirSync(network.folderOf(row.name), { recursive: true })
      await network.start(row, { name: row.name, command: 'sleep 600', fields: row.fields ?? {} })
    }
    await setPrice('20USD')
    for (const { name, later } of ROWS)
      for (const command of later?.(name) ?? []) await network.requester.ok(...command)
    await network.release('full')
    for (const row of ROWS) whileDear.set(row, await untilExplained(row))
    await setPrice('1USD')
  })
  ava.after.always(async () => await network.down())
}

for (const row of ROWS)
  test(`${NEEDS} ${row.title}: it pays no more than the price at its submission`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    const { text, jobs } = whileDear.get(row)!
    t.deepEqual(jobs.filter(hasStarted), [])
    t.regex(text, /price ceiling: 1\.00 USD/)
    const { members } = await network.until(async () => (await network.jobs(row.name)).find(hasStarted))
    await network.requester.swarm(...WORKLOADS[row.workload].stop, row.name)
    t.deepEqual(
      members.map(({ priceMicroPerGpuHour }) => priceMicroPerGpuHour),
      providersOf(row).map(() => 1_000_000)
    )
  })

function stopAndResume(command: string, name: string): string[][] {
  return [
    [command, 'stop', name],
    [command, 'resume', name, '--detach']
  ]
}

function hasStarted({ startedAt }: JobView): boolean {
  return startedAt !== undefined
}

async function setPrice(price: string): Promise<void> {
  await Promise.all(PROVIDERS.map((name) => network.machine(name).ok('provider', 'set', '--price', price)))
}

/** Also returns if it has started. */
async function untilExplained({ name, show }: Row): Promise<{ text: string; jobs: JobView[] }> {
  return await network.until(async () => {
    const { stdout, stderr } = await network.requester.swarm(...show, name)
    const text = stdout + stderr
    const jobs = await network.jobs(name)
    return /above the\s+ceiling/.test(text) || jobs.some(hasStarted) ? { text, jobs } : undefined
  })
}
