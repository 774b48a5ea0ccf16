/** The tools of `swarm mcp` that run programs. */
import * as z from 'zod'
import { paidUnits } from '../../jobs/prices/units.ts'
import { omitUndefined } from '../../core/given.ts'
import type { JobFile } from '../../jobs/fields/parts.ts'
import { fileShape } from '../../jobs/fields/schema.ts'
import { MACHINE_FIELDS } from '../../jobs/fields/table.ts'
import type { JobView } from '../../jobs/job.ts'
import { responseJson, type ApiClient } from '../http/client.ts'
import { waitForProviders } from '../connection/background.ts'
import { plain } from '../format/text.ts'
import { bytes, count } from '../format/units.ts'
import { withHubNotices } from '../connection/hub-notices.ts'
import { excludeFromUploads } from '../../files/ignored-results.ts'
import type { Submission } from '../submit/job/submission.ts'
import { describeChecked, jobRequest } from '../submit/requests.ts'
import { FieldShape, refuseLocalAccess } from './fields.ts'
import { agentFolder } from './folder.ts'
import { jobText } from './job-text.ts'
import { pollUntil, type Session } from './session.ts'
import { labelOf } from './tool-words.ts'
import { findExposure } from '../connection/strangers.ts'
import { agentOnly, PrivacyShape } from './privacy.ts'
import { formatAmount } from '../../core/text/money.ts'
import { MAX_UNPAID_MS } from '../../../protocol/payment/channel.ts'
import { costMicro } from '../../../protocol/payment/money.ts'

/** Refusals and mistyped commands surface within seconds, so wait this long to report them in the same call. */
const START_WAIT_MS = 10_000

export const MachineShape = {
  gpus: z
    .union([z.string(), z.int().min(0)])
    .optional()
    .describe(
      'GPUs per provider, such as 1, A100, 24GB.. or A100:80GB:2. With 0 or without it, the program runs on the CPU only'
    ),
  ...fileShape({ cpus: MACHINE_FIELDS.cpus, memory: MACHINE_FIELDS.memory })
}

/** The cost limit argument of jobs and services. */
export const CostShape = {
  max_cost: z
    .number()
    .nonnegative()
    .optional()
    .describe('maximum cost, in the unit of the budget that status shows (default: half of the remaining budget)')
}

export const RunShape = z.strictObject({
  ...FieldShape,
  command: z
    .union([z.string(), z.array(z.string()).min(1)])
    .describe(
      'the program and its arguments, like "python train.py". It does not run in a shell: for that, use ["bash", "-c", "…"]'
    ),
  folder: z
    .string()
    .optional()
    .describe(
      "absolute path of the program's directory. All of it is uploaded to untrusted providers, except credential files and files matched by .gitignore or .swarmignore. Its requirements.txt or pyproject.toml is installed"
    ),
  ...MachineShape,
  data: z
    .record(z.string(), z.string())
    .optional()
    .describe(
      'files, directories, models (hf:OWNER/MODEL) or results of earlier jobs (job:ID) by name; the program finds them in $SWARM_DATA/NAME'
    ),
  // Unlike in job files, a name without a value is rejected: it would copy the user's own variable.
  env: z
    .record(z.string(), z.string())
    .optional()
    .describe('environment variables for the program, which the providers can read'),
  internet: z
    .boolean()
    .optional()
    .describe('whether the program may reach the internet (default: only where that cannot be blocked)'),
  minutes: z.number().positive().max(1440).default(60).describe('the job is stopped after this time'),
  ...CostShape,
  ...PrivacyShape,
  name: z.string().optional().describe("name of the job (default: the program's)")
})

export async function run(session: Session, input: z.output<typeof RunShape>, signal: AbortSignal): Promise<string> {
  const { invocation, place, spending } = session
  const folder = agentFolder(input.folder, invocation.env)
  const forMs = input.minutes * 60_000
  const fields = toJobFields({ ...input, only: await agentOnly(session, input.only) })
  refuseLocalAccess(fields, folder)
  const request = jobRequest({ job: fields, folder }, invocation.env)
  const { body, notes, warnings: differences } = await describeChecked({ ...request, label: labelOf }, place.config)
  // The recipe is the stored flags from which `swarm job again` resubmits a job. Drop it: it has no price limit, so the
  // job would be rerun at any price.
  const { recipe: _, ...baseSubmission } = body
  const client = await session.client()
  await waitForProviders(client, place, invocation.output.err)
  const exposure = await findExposure(client, [{ job: baseSubmission, variables: Object.keys(baseSubmission.env) }])
  const units = paidUnits(baseSubmission.needs)
  const isElastic = (fields.minNodes ?? fields.maxNodes) !== undefined
  const reservation = { kind: 'job', isElastic, units, forMs, requestedMicro: microOf(input.max_cost) } as const
  let maxPriceMicro = 0
  const { name: job, archive } = await spending.spend(reservation, async ({ priceMicro }) => {
    maxPriceMicro = priceMicro
    const limit = omitUndefined({ maxPriceMicroPerGpuHour: priceMicro, limitUnit: spending.currency })
    // The price limit and `minutes` already enforce `max_cost`. A cost limit only lets the job run unattended, so it is
    // set high enough never to stop the job earlier.
    const isUnattended = input.max_cost !== undefined && spending.currency !== undefined
    const maxCostMicro = isUnattended
      ? costMicro(priceMicro, units * Math.ceil(forMs + 2 * MAX_UNPAID_MS)) + units
      : undefined
    const submission: Submission = {
      ...baseSubmission,
      ...omitUndefined({ maxCostMicro }),
      needs: { ...baseSubmission.needs, ...limit }
    }
    const print = (text: string): void => invocation.output.err.line(text)
    const send = async () => await responseJson(client.jobs.$post({ json: submission }))
    const onRefused = await excludeFromUploads(baseSubmission.output, folder, folder)
    const { job: name, archive } = await withHubNotices(client, submission, print, send).catch(onRefused)
    return { name, archive }
  })
  await pollUntil(START_WAIT_MS, signal, async () => isWorthReporting(await viewOf(client, job)))
  const uploadSummary = `uploaded ${count(archive.files, 'file')} from ${folder}, ${bytes(archive.sizeBytes)}; at most ${formatAmount(maxPriceMicro, spending.currency)} per GPU hour, for at most ${count(input.minutes, 'minute')}`
  const leftOut = [...archive.leftOut, ...notes].map((reason) => `left out ${plain(reason)}`)
  const warnings =
    exposure === undefined ? [] : [`warning: ${exposure}; tell the user, and restrict jobs with only: mine or friends`]
  for (const warning of [...differences, ...(archive.uploadWarnings ?? [])]) warnings.push(`warning: ${plain(warning)}`)
  return [await jobText(client, job, 10), uploadSummary, ...warnings, ...leftOut].join('\n')
}

function toJobFields(input: z.output<typeof RunShape>): JobFile {
  const { folder: _folder, max_cost: _cost, internet, minutes, ...fields } = input
  return {
    ...omitUndefined(fields),
    maxTime: `${minutes}m`,
    // Disable restarts: each would get the full time limit again, and exceed the budget.
    ...(fields.minNodes === undefined ? {} : { restarts: 0 }),
    ...(internet === undefined ? {} : { egress: internet ? 'internet' : 'none' })
  }
}

export function microOf(amount: number | undefined): number | undefined {
  return amount === undefined ? undefined : Math.floor(amount * 1e6)
}

export async function viewOf(client: ApiClient, job: string): Promise<JobView> {
  return await responseJson(client.jobs[':job'].$get({ param: { job } }))
}

/** Whether the job has reached a state that lasts long enough to be worth reporting. */
function isWorthReporting({ phase, waiting, waitsFor, preparing }: JobView): boolean {
  return phase === 'running' || phase === 'ended' || (waiting ?? waitsFor ?? preparing) !== undefined
}
