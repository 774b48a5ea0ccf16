/** `swarm finetune --resume JOB --export FORMAT` for a job that has finished: exports its adapter in a job on CPUs. */
import { readdirSync, realpathSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { jobAddress } from '../../../files/data/address.ts'
import { hubAddressText, isHubAddress, parseHubAddress } from '../../../files/models/address.ts'
import type { EarlierSubmission, JobEventHistory, JobView } from '../../../jobs/job.ts'
import { adapterOutput } from '../../../workloads/fine-tuning/training-result.ts'
import { UsageError } from '../../command/errors.ts'
import { MODEL_DATASET } from '../../engines/engine.ts'
import { type FinetuneFlags, TRAINING_FIELDS } from '../../engines/training/flags.ts'
import type { Trained } from '../../engines/training/request.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'
import { flagLabel } from '../../submit/job/needs.ts'

const MAX_LATER_JOBS = 100
const TRAINING_FLAGS = [...Object.keys(TRAINING_FIELDS), 'validation', 'rowPerAnswer', 'chat']

export function datasetPath({ flags }: EarlierSubmission, name: string): string | undefined {
  const { data = [] } = flags as FinetuneFlags
  return data.find((pair) => pair.startsWith(`${name}=`))?.slice(name.length + 1)
}

/**
 * The model at the commit that the job trained, and its examples.
 * @throws UsageError if the command asks for another training
 */
export function exportArguments(
  earlierJob: EarlierSubmission,
  { data }: Pick<JobEventHistory, 'data'>,
  { flags, args }: { flags: FinetuneFlags; args: string[] }
): string[] {
  const model = parseHubAddress(datasetPath(earlierJob, MODEL_DATASET) ?? '')
  const pinned = data.find(({ name, path }) => name === MODEL_DATASET && isHubAddress(path))
  const { revision } = pinned === undefined ? model : parseHubAddress(pinned.path)
  const address = hubAddressText({ ...model, revision })
  const examples = datasetPath(earlierJob, 'training') ?? ''
  const [givenAddress = address, file = examples] = args
  const given = parseHubAddress(givenAddress)
  const changes = TRAINING_FLAGS.filter((name) => flags[name as keyof FinetuneFlags] !== undefined).map(flagLabel)
  if (given.repository !== model.repository || !['main', model.revision, revision].includes(given.revision))
    changes.push('another model')
  // Only a job of 0.6.0 needs examples, to show their layout.
  if ('chat' in earlierJob.flags && resolve(file) !== resolve(examples)) changes.push('other examples')
  if (changes.length === 0) return [address, file]
  throw new UsageError(
    `${earlierJob.job} has finished, so its export cannot take ${changes.join(', ')}`,
    'leave that out, or start a new fine-tuning without --resume'
  )
}

/** @throws UsageError, and the node's errors */
export async function findTrained(
  client: ApiClient,
  view: JobView,
  earlierJob: EarlierSubmission,
  isRemote: boolean
): Promise<Trained> {
  const { job, flags, variables } = earlierJob
  // A host would not recognize an adapter that is uploaded again, so it would lose the rules of its examples.
  const adapter = isRemote ? jobAddress(job) : await downloadedAdapter(client, view)
  return { job, adapter, hasPlainPrompts: 'chat' in flags ? variables.includes('PLAIN_PROMPTS') : undefined }
}

async function downloadedAdapter(client: ApiClient, view: JobView): Promise<string> {
  const { job } = view
  const outputIn = async (json: { output?: string }): Promise<string | undefined> =>
    adapterOutput(await responseJson(client.jobs[':job'].result.$post({ param: { job }, json })))
  const query = { sinceAt: String(view.submittedAt), limit: String(MAX_LATER_JOBS), plans: 'false' as const }
  const { jobs } = await responseJson(client.jobs.$get({ query }))
  // A later job's adapter may have taken the place of this one. The node rules that out when it makes a new copy.
  const mayBeReplaced =
    jobs.length >= MAX_LATER_JOBS || jobs.some((later) => later.job !== job && later.output === view.output)
  const output = (mayBeReplaced ? undefined : await outputIn({})) ?? (await outputIn({ output: view.output }))
  const adapter = output === undefined ? undefined : join(realpathSync(output), 'adapter')
  if (adapter === undefined || !hasOnlyFiles(adapter))
    throw new UsageError(`the result of ${job} has no adapter to export`, `see its files: swarm job result ${job}`)
  return adapter
}

/** The adapter will be uploaded, so it must not link to other local files. */
function hasOnlyFiles(dir: string): boolean {
  return realpathSync(dir) === dir && readdirSync(dir, { withFileTypes: true }).every((entry) => entry.isFile())
}
