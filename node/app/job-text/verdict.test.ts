/** Every reader of a job's result gives the same verdict on each finding. */
import test from 'ava'
import { outcomeOf } from '../../../protocol/messages/make.ts'
import type { JobRecord } from '../../files/transfer/job-files.ts'
import { hazardsOf, withVerdict } from '../../jobs/hazards.ts'
import type { JobResult, JobView } from '../../jobs/job.ts'
import { afterJob, afterMap } from '../../workloads/pipelines/ends.ts'
import { readEnd } from '../cli/run/progress/end.ts'
import { exitCodeOf as mapExitCode } from '../cli/map/map.ts'
import { exitCodeOf as studyExitCode } from '../cli/tune/tune.ts'
import { jobOf } from '../client/job.ts'
import { mapOf } from '../client/work.ts'
import type { ApiClient } from '../http/client.ts'

interface Finding {
  ends?: object
  sync?: object
  record?: Partial<JobRecord>
  row?: { missing?: boolean; reason: string }
  upload?: object
  /** The settings under which the job succeeds. */
  passes: Array<keyof typeof SETTINGS>
}

const SETTINGS = {
  default: { strict: true },
  acceptLoss: { strict: true, acceptsLoss: true },
  notStrict: {}
} satisfies Record<string, Partial<JobRecord>>

const FINDINGS: Record<string, Finding> = {
  none: { passes: ['default', 'acceptLoss', 'notStrict'] },
  'a file beyond the size limit': { row: { reason: 'model.pt: too large' }, passes: ['acceptLoss'] },
  'a provider without a result': { row: { missing: true, reason: 'offline' }, passes: ['acceptLoss'] },
  'a failed upload': { upload: { url: 's3://lab/run', problem: 'denied' }, passes: [] },
  'a skipped share of the data': { sync: { lost: ['ben'], savedBy: '' }, passes: ['acceptLoss'] },
  'repeated rows': { record: { appendedTo: ['rows'] }, passes: ['notStrict'] },
  'unshared files': { record: { unshared: { directories: ['out'] } }, passes: ['notStrict'] }
}

function clientOf(view: JobView, result: JobResult): ApiClient {
  const reply = (body: object) => async () => Response.json(body)
  const calls = {
    wait: { $get: reply(view) },
    result: { $post: reply(result) },
    story: { $get: reply({ receipts: [], events: [], view }) }
  }
  return {
    jobs: { ':job': calls },
    audit: { jobs: { ':job': { $get: reply({ holders: [] }) } } }
  } as unknown as ApiClient
}

/** A completed map or study with the same findings. */
function workloadWith({ hazards }: JobResult): never {
  return { state: 'completed', failed: 0, failures: [], best: 0, hazards } as never
}

const SUCCEEDS: Record<string, (view: JobView, result: JobResult) => boolean | Promise<boolean>> = {
  async 'swarm run'(view, result) {
    const options = { client: clientOf(view, result), job: view.job, left: new AbortController().signal }
    return { 0: true, 125: false }[(await readEnd(options as never, view, false)).exitCode] as boolean
  },
  client: async (view, result) =>
    await jobOf(clientOf(view, result), view.job, () => {})
      .wait()
      .then(Boolean, () => false),
  step: (view, result) => afterJob({} as never, view, result).phase === 'done',
  'swarm map': (_, result) => mapExitCode(workloadWith(result)) === 0,
  'swarm tune': (_, result) => studyExitCode(workloadWith(result)) === 0,
  'map step': (_, result) => afterMap({} as never, workloadWith(result)).phase === 'done',
  async "client's map"(_, result) {
    const client = { maps: { ':map': { $get: async () => Response.json(workloadWith(result)) } } }
    return await mapOf(client as never, 'map', () => {})
      .wait()
      .then(Boolean, () => false)
  }
}

for (const [title, { ends = {}, sync, row, upload, passes, ...finding }] of Object.entries(FINDINGS))
  test(`finding: ${title}`, async (t) => {
    const outcome = outcomeOf('succeeded', '', 'anna')
    for (const [setting, acceptance] of Object.entries(SETTINGS)) {
      const record = { ...finding.record, ...acceptance } as JobRecord
      const hazards = hazardsOf({ ends, gangs: {}, outcome, result: { sync } } as never, record)
      const view = { job: 'j-1', outcome, startedAt: 1, members: [], command: [], hazards } as unknown as JobView
      const providers = [{ name: 'anna', folder: '', missing: false, reason: '', ...row }]
      const result = withVerdict({ job: 'j-1', outcome, providers, upload, hazards } as JobResult, record)
      for (const [reader, succeeds] of Object.entries(SUCCEEDS))
        t.is(await succeeds(view, result), passes.includes(setting as never), `${reader}, ${setting}`)
    }
  })
