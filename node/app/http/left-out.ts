/**
 * Submits jobs and workloads, and adds upload notes to the response: credential files that were excluded from datasets,
 * images and inputs, and ignored files that end up in an image.
 */
import { isAbsolute } from 'node:path'
import type { JobSubmission, SubmittedJob } from '../../jobs/job.ts'
import { leftOutOfInputs } from '../../workloads/maps/inputs/sources.ts'
import { resultPaths } from '../../workloads/maps/results/result-folder.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { withUniqueFolder } from '../../core/disk/own-folder.ts'
import { SubmitSchema } from '../schema/jobs.ts'
import { check } from './validate.ts'
import type { Described } from '../submit/describe.ts'
import type { Submission } from '../submit/job/submission.ts'
import { checkGranted, GrantError } from '../../core/disk/granted.ts'
import { isConfined } from '../../machine/privileged/monitor/confined.ts'

type UploadSources = Pick<JobSubmission, 'data' | 'image'>

type UploadNotes = Partial<Record<'leftOut' | 'uploadWarnings', string[] | undefined>>

interface Inputs {
  inputs?: readonly string[]
  from?: string
}

/** The request that starts a study, map, service or pipeline. */
export type Workload =
  | ({ job: UploadSources } & Inputs)
  | { steps: ReadonlyArray<{ name: string; job: UploadSources; map?: Inputs | undefined }> }

/** Submits a job. With `reserveOutput`, it gets a result directory that no other job has. */
export async function submitJob(
  node: SwarmNode,
  { reserveOutput, ...request }: JobSubmission & { reserveOutput?: boolean | undefined },
  signal?: AbortSignal,
  notes: readonly string[] = []
): Promise<SubmittedJob & { output: string }> {
  checkSourceGranted(request)
  const imageNotes = await excludedImageNotes(request)
  const warnings = await imageWarnings([request])
  // `prices` caps what the job pays. An empty list pins the prices that the first provider search finds, which the user
  // is present to see.
  const job = { ...request, prices: request.prices ?? [] }
  const submit = async (output: string) => ({ ...(await node.submit({ ...job, output }, signal)), output })
  const submitted = await (reserveOutput === true && !request.dryRun
    ? withUniqueFolder(request.output, submit)
    : submit(request.output))
  const dataNotes = request.data === undefined ? [] : await node.data.leftOut(request.data, true)
  const excluded = [...notes, ...dataNotes, ...imageNotes]
  return {
    ...submitted,
    archive: { ...withWarnings(submitted.archive, warnings), leftOut: [...submitted.archive.leftOut, ...excluded] }
  }
}

export function checkSourceGranted({ source }: Pick<JobSubmission, 'source'>): void {
  const path = 'dir' in source ? source.dir : source.archive
  if (path !== '') checkGranted(path)
}

/** Submits a job whose submission the node has built itself. It is validated like any other. */
export async function submitDescribed(
  node: SwarmNode,
  { body, notes, warnings }: Described<Submission>,
  signal?: AbortSignal,
  prices?: JobSubmission['prices']
) {
  return { ...(await submitJob(node, { ...check(SubmitSchema, body), prices }, signal, notes)), warnings }
}

export async function beginWorkload<Asked extends Workload, View extends UploadNotes>(
  node: SwarmNode,
  workloads: { begin: (request: Asked) => Promise<View> },
  request: Asked,
  notes: readonly string[] = []
): Promise<View> {
  // `--compare` names a program that compares two results of the same work. Files that it needs may be hidden from a
  // confined node, and its failure would count as a mismatch.
  if (isConfined() && 'check' in request && (request.check as { program?: unknown } | undefined)?.program !== undefined)
    throw new GrantError(
      'a confined node cannot run --compare: use --tolerance, or submit from your own node, without sudo'
    )
  const excluded = [...notes]
  const results =
    'output' in request && typeof request.output === 'string' ? resultPaths(request.output, stepsOf(request)) : []
  for (const { job, map: { inputs = [], from = '/' } = {} } of partsOf(request))
    excluded.push(
      ...(job.data === undefined ? [] : await node.data.leftOut(job.data)),
      ...(await excludedImageNotes(job)),
      ...(await leftOutOfInputs(inputs, { from, results }))
    )
  const warnings = await imageWarnings(partsOf(request).map(({ job }) => job))
  const view = withWarnings(await workloads.begin(request), warnings)
  return excluded.length === 0 ? view : { ...view, leftOut: [...new Set([...(view.leftOut ?? []), ...excluded])] }
}

function stepsOf(request: Workload): ReadonlyArray<{ name: string }> | undefined {
  return 'job' in request ? undefined : request.steps
}

function partsOf(request: Workload): ReadonlyArray<{ job: UploadSources; map?: Inputs | undefined }> {
  return 'job' in request ? [{ job: request.job, map: request }] : request.steps
}

async function excludedImageNotes({ image = '' }: UploadSources): Promise<string[]> {
  if (!isAbsolute(image)) return []
  checkGranted(image)
  const { leftOutOfImage } = await import('../../files/images/file/build.ts')
  return (await leftOutOfImage(image)).map((note) => `of the image: ${note}`)
}

async function imageWarnings(jobs: readonly UploadSources[]): Promise<string[]> {
  const images = [...new Set(jobs.map(({ image = '' }) => image))].filter(isAbsolute)
  if (images.length === 0) return []
  const { imageWarnings } = await import('../../files/images/file/build.ts')
  return (await Promise.all(images.map(imageWarnings))).flat()
}

function withWarnings<Notes extends UploadNotes>(notes: Notes, warnings: readonly string[]): Notes {
  return warnings.length === 0 ? notes : { ...notes, uploadWarnings: [...(notes.uploadWarnings ?? []), ...warnings] }
}
