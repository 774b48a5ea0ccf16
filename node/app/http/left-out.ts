/** Adds to the answer of a submission which credential files stay out of its data sets, its image and its inputs, and which passwords get into its image. */
import { isAbsolute } from 'node:path'
import type { JobSubmission, SubmittedJob } from '../../jobs/job.ts'
import { leftOutOfInputs } from '../../workloads/maps/inputs/sources.ts'
import { resultPaths } from '../../workloads/maps/results/result-folder.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { withOwnFolder } from '../../core/disk/own-folder.ts'
import { SubmitSchema } from '../schema/jobs.ts'
import { check } from './validate.ts'
import type { Described } from '../submit/describe.ts'
import type { Submission } from '../submit/job/submission.ts'
import { checkGranted, GrantError } from '../../core/disk/granted.ts'
import { isConfined } from '../../machine/privileged/monitor/confined.ts'

type Uploading = Pick<JobSubmission, 'data' | 'image'> & { command?: readonly string[] }

type UploadNotes = Partial<Record<'leftOut' | 'uploadWarnings', string[] | undefined>>

interface Inputs {
  inputs?: readonly string[]
  from?: string
}

/** What a study, map, service or pipeline is begun with. */
export type Workload =
  | ({ job: Uploading } & Inputs)
  | { steps: ReadonlyArray<{ name: string; job: Uploading; map?: Inputs | undefined }> }

/** Submits a job. With `reserveOutput`, it gets a result directory that no other job has. */
export async function submitJob(
  node: SwarmNode,
  { reserveOutput, ...asked }: JobSubmission & { reserveOutput?: boolean | undefined },
  signal?: AbortSignal,
  notes: readonly string[] = []
): Promise<SubmittedJob & { output: string }> {
  const source = 'dir' in asked.source ? asked.source.dir : asked.source.archive
  if (source !== '') checkGranted(source)
  const more = [...notes, ...(await leftOutOf(node, asked))]
  const warnings = await imageWarnings([asked])
  // Its user is there to see the prices that its first search finds.
  const job = { ...asked, prices: asked.prices ?? [] }
  const submit = async (output: string) => ({ ...(await node.submit({ ...job, output }, signal)), output })
  const made = await (reserveOutput === true && !asked.dryRun
    ? withOwnFolder(asked.output, submit)
    : submit(asked.output))
  return { ...made, archive: { ...withWarnings(made.archive, warnings), leftOut: [...made.archive.leftOut, ...more] } }
}

/** Submits a job that the node has described itself. It is checked like any other. */
export async function submitDescribed(
  node: SwarmNode,
  { body, notes, warnings }: Described<Submission>,
  signal?: AbortSignal
) {
  return { ...(await submitJob(node, check(SubmitSchema, body), signal, notes)), warnings }
}

export async function beginWorkload<Asked extends Workload, View extends UploadNotes>(
  node: SwarmNode,
  workloads: { begin: (asked: Asked) => Promise<View> },
  asked: Asked,
  notes: readonly string[] = []
): Promise<View> {
  // What the program needs may be hidden, and its failure would count as a difference.
  if (isConfined() && 'check' in asked && (asked.check as { program?: unknown } | undefined)?.program !== undefined)
    throw new GrantError(
      'a confined node cannot run --compare: use --tolerance, or submit from your own node, without sudo'
    )
  const more = [...notes]
  const results = 'output' in asked && typeof asked.output === 'string' ? resultPaths(asked.output, stepsOf(asked)) : []
  for (const { job, map: { inputs = [], from = '/' } = {} } of partsOf(asked))
    more.push(...(await leftOutOf(node, job)), ...(await leftOutOfInputs(inputs, { from, results })))
  const warnings = await imageWarnings(partsOf(asked).map(({ job }) => job))
  const view = withWarnings(await workloads.begin(asked), warnings)
  return more.length === 0 ? view : { ...view, leftOut: [...new Set([...(view.leftOut ?? []), ...more])] }
}

function stepsOf(asked: Workload): ReadonlyArray<{ name: string }> | undefined {
  return 'job' in asked ? undefined : asked.steps
}

function partsOf(asked: Workload): ReadonlyArray<{ job: Uploading; map?: Inputs | undefined }> {
  return 'job' in asked ? [{ job: asked.job, map: asked }] : asked.steps
}

async function leftOutOf(node: SwarmNode, { data = [], image = '', command }: Uploading): Promise<string[]> {
  const notes = data.length === 0 ? [] : await node.data.leftOut(data, command)
  if (!isAbsolute(image)) return notes
  checkGranted(image)
  const { leftOutOfImage } = await import('../../files/images/file/build.ts')
  return [...notes, ...(await leftOutOfImage(image)).map((note) => `of the image: ${note}`)]
}

async function imageWarnings(jobs: readonly Uploading[]): Promise<string[]> {
  const images = [...new Set(jobs.map(({ image = '' }) => image))].filter(isAbsolute)
  if (images.length === 0) return []
  const { imageWarnings } = await import('../../files/images/file/build.ts')
  return (await Promise.all(images.map(imageWarnings))).flat()
}

function withWarnings<Notes extends UploadNotes>(notes: Notes, more: readonly string[]): Notes {
  return more.length === 0 ? notes : { ...notes, uploadWarnings: [...(notes.uploadWarnings ?? []), ...more] }
}
