/** Each workload is submitted to a paused provider. It would wait for a day, says why, and starts after the pause. */
import { mkdirSync } from 'node:fs'
import ava from 'ava'
import type { JobView } from '../../node/jobs/job.ts'
import { DOWNLOAD_MS } from '../../node/lease/environment/_downloads.ts'
import { NEEDS, test } from '../rootless/_test.ts'
import { missingSitePrerequisites } from '../rootless/site.ts'
import { Network } from './_network.ts'
import { type Work, type WorkloadName, WORKLOADS } from './_workloads.ts'

const HOUR_MS = 3_600_000
const REASON = /fits\s+is\s+paused/

/** `--per-node` and `swarm finetune` wait as any single job does. */
const CASES: Array<{ workload: WorkloadName; command: string; hours: number; fields?: Work['fields'] }> = [
  { workload: 'job', command: 'job', hours: 14, fields: { wait: '14h' } },
  { workload: 'step', command: 'pipeline', hours: 24 },
  { workload: 'trial', command: 'tune', hours: 24 },
  { workload: 'map', command: 'map', hours: 24 },
  { workload: 'service', command: 'serve', hours: 24 }
]
const ROWS = CASES.map((each, at) => ({ ...each, sandbox: 'full' as const, name: `w${at}` }))

let network: Network
const whilePaused = new Map<string, { text: string; job: JobView }>()

if (missingSitePrerequisites().length === 0) {
  ava.before(async (t) => {
    t.timeout(DOWNLOAD_MS)
    network = new Network()
    await network.up(ROWS)
    await network.machine('full').ok('provider', 'pause')
    for (const row of ROWS) {
      mkdirSync(network.folderOf(row.name), { recursive: true })
      await network.start(row, { name: row.name, command: 'sleep 600', fields: row.fields ?? {} })
    }
    for (const { name, command } of ROWS) {
      const shown = await network.until(async () => {
        const job = (await network.jobs(name)).find(({ waiting }) => waiting !== undefined)
        const { stdout, stderr } = await network.requester.swarm(command, 'show', name)
        return job && REASON.test(stdout + stderr) ? { text: stdout + stderr, job } : undefined
      })
      whilePaused.set(name, shown)
    }
    await network.machine('full').ok('provider', 'resume')
  })
  ava.after.always(async () => await network.down())
}

for (const { workload, name, hours } of ROWS)
  test(`${NEEDS} ${workload}: it waits ${hours} hours for a paused provider`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    const { text, job } = whilePaused.get(name)!
    t.is(Math.round(((job.waiting?.untilAt ?? 0) - job.submittedAt) / HOUR_MS), hours)
    if (workload === 'trial') t.regex(text, /^ +0 +waiting/m)
    await network.until(async () => (await network.jobs(name)).find(({ startedAt }) => startedAt !== undefined))
    await network.requester.swarm(...WORKLOADS[workload].stop, name)
  })
