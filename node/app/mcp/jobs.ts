/** The tools of `swarm mcp` that run programs. */
import { basename, join, resolve } from 'node:path'
import * as z from 'zod'
import { unitsPerNode } from '../../../protocol/market/bid.ts'
import { withOwnFolder } from '../../core/disk/own-folder.ts'
import { given } from '../../core/given.ts'
import { reworded } from '../../jobs/fields/parts.ts'
import { fileShape } from '../../jobs/fields/schema.ts'
import { MACHINE_FIELDS } from '../../jobs/fields/table.ts'
import type { JobView } from '../../jobs/job.ts'
import { isPlace } from '../../files/data/address.ts'
import { answer, type ApiClient } from '../http/client.ts'
import { waitForProviders } from '../connection/background.ts'
import { plain } from '../format/text.ts'
import { bytes, count, credits } from '../format/units.ts'
import { commandWords } from '../submit/command-words.ts'
import { withHubNotices } from '../connection/hub-notices.ts'
import { withProject } from '../submit/job/packages.ts'
import { keepOutOfArchives } from '../submit/job/result-folder.ts'
import { readSubmission, type RunFlags, type Submission } from '../submit/job/submission.ts'
import { agentFolder } from './folder.ts'
import { jobText } from './job-text.ts'
import { lookUntil, type Session } from './session.ts'
import { labelOf } from './tool-words.ts'
import { findExposure } from '../connection/strangers.ts'
import { agentOnly, PrivacyShape } from './privacy.ts'

/** Refusals and mistyped programs show within seconds, and the agent should hear of them at once. */
const START_MS = 10_000

export const MachineShape = {
  gpus: z
    .union([z.string(), z.int().min(0)])
    .optional()
    .describe(
      'GPUs per provider, such as 1, A100, 24GB.. or A100:80GB:2. With 0 or without it, the program runs on the CPU only'
    ),
  ...fileShape({ cpus: MACHINE_FIELDS.cpus, memory: MACHINE_FIELDS.memory })
}

/** What a job and a service may cost. */
export const CostShape = {
  max_cost: z
    .number()
    .nonnegative()
    .optional()
    .describe('maximum cost in credits (default: half of the remaining budget)')
}

export const RunShape = z.object({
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
  ...fileShape(reworded({ nodes: 'number of providers, which become one Ray cluster (default: 1)' })),
  data: z
    .record(z.string(), z.string())
    .optional()
    .describe(
      'files, directories, models (hf:OWNER/MODEL) or results of earlier jobs (job:ID) by name; the program finds them in $SWARM_DATA/NAME'
    ),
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

export async function run(session: Session, asked: z.output<typeof RunShape>, signal: AbortSignal): Promise<string> {
  const { invocation, place, spending } = session
  const folder = agentFolder(asked.folder, invocation.env)
  const forMs = asked.minutes * 60_000
  const flags = flagsOf({ ...asked, only: await agentOnly(session, asked.only) }, folder)
  const made = readSubmission(flags, commandWords(asked.command, 'command'), invocation.env, false, {
    label: labelOf
  })
  const output = join(folder, 'swarm-results', basename(made.output))
  const { job: read, notes } = await withProject({ ...made, output }, folder)
  const client = await session.client()
  await waitForProviders(client, place, invocation.output.err)
  const exposure = await findExposure(client, [{ job: read, variables: Object.keys(read.env) }])
  await keepOutOfArchives(output, folder)
  const units = read.needs.nodes * unitsPerNode(read.needs)
  const plan = { kind: 'job', units, forMs, wishMicro: microOf(asked.max_cost) } as const
  let most = 0
  const { name: job, archive } = await spending.spend(plan, async ({ priceMicro }) => {
    most = priceMicro
    const submission: Submission = { ...read, needs: { ...read.needs, maxPriceMicroPerGpuHour: priceMicro } }
    const say = (text: string): void => invocation.output.err.line(text)
    const post = async (own: string) => await answer(client.jobs.$post({ json: { ...submission, output: own } }))
    const send = async () => await withOwnFolder(output, post)
    const { job: name, archive } = await withHubNotices(client, submission, say, send)
    return { name, archive }
  })
  await lookUntil(START_MS, signal, async () => hasBegun(await viewOf(client, job)))
  const sent = `uploaded ${count(archive.files, 'file')} from ${folder}, ${bytes(archive.sizeBytes)}; at most ${credits(most)} credits per GPU hour, for at most ${count(asked.minutes, 'minute')}`
  const leftOut = [...archive.leftOut, ...notes].map((reason) => `left out ${plain(reason)}`)
  const warnings =
    exposure === undefined ? [] : [`warning: ${exposure}; tell the user, and restrict jobs with only: mine or friends`]
  for (const warning of archive.uploadWarnings ?? []) warnings.push(`warning: ${plain(warning)}`)
  return [await jobText(client, job, 10), sent, ...warnings, ...leftOut].join('\n')
}

function flagsOf(asked: z.output<typeof RunShape>, folder: string): RunFlags {
  const { gpus, cpus, memory, nodes, data = {}, env = {}, internet, minutes, name, only, forget } = asked
  const place = (path: string): string => (isPlace(path) ? resolve(folder, path) : path)
  return {
    workingDir: folder,
    maxTime: `${minutes}m`,
    data: Object.entries(data).map(([set, path]) => `${set}=${place(path)}`),
    env: Object.entries(env).map(([key, value]) => `${key}=${value}`),
    ...given({ gpus, cpus, memory, nodes, name, only, forget }),
    ...(internet === undefined ? {} : { egress: internet ? 'internet' : 'none' })
  }
}

export function microOf(credits: number | undefined): number | undefined {
  return credits === undefined ? undefined : Math.floor(credits * 1e6)
}

export async function viewOf(client: ApiClient, job: string): Promise<JobView> {
  return await answer(client.jobs[':job'].$get({ param: { job } }))
}

/** Whether there is something to say of it that is not over in a moment. */
function hasBegun({ phase, waiting, preparing }: JobView): boolean {
  return phase === 'running' || phase === 'ended' || waiting !== undefined || preparing !== undefined
}
