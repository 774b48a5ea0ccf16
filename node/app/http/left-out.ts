/** Adds to the answer of a submission which credential files stay out of its data sets and its image. */
import { isAbsolute } from 'node:path'
import type { JobSubmission, SubmittedJob } from '../../jobs/job.ts'
import type { SwarmNode } from '../../jobs/node.ts'

type Uploading = Pick<JobSubmission, 'data' | 'image'>

/** What a study, map, service or pipeline is begun with. */
export type Workload = { job: Uploading } | { steps: ReadonlyArray<{ job: Uploading }> }

export async function submitJob(node: SwarmNode, asked: JobSubmission, signal?: AbortSignal): Promise<SubmittedJob> {
  const more = await leftOutOf(node, asked)
  const made = await node.submit(asked, signal)
  return { ...made, archive: { ...made.archive, leftOut: [...made.archive.leftOut, ...more] } }
}

export async function beginWorkload<Asked extends Workload, View extends { leftOut?: string[] | undefined }>(
  node: SwarmNode,
  workloads: { begin: (asked: Asked) => Promise<View> },
  asked: Asked
): Promise<View> {
  const jobs = 'job' in asked ? [asked.job] : asked.steps.map(({ job }) => job)
  const more = new Set((await Promise.all(jobs.map(async (job) => await leftOutOf(node, job)))).flat())
  const view = await workloads.begin(asked)
  return more.size === 0 ? view : { ...view, leftOut: [...(view.leftOut ?? []), ...more] }
}

async function leftOutOf(node: SwarmNode, { data = [], image = '' }: Uploading): Promise<string[]> {
  const notes = data.length === 0 ? [] : await node.data.leftOut(data)
  if (!isAbsolute(image)) return notes
  const { leftOutOfImage } = await import('../../files/images/file/build.ts')
  return [...notes, ...(await leftOutOfImage(image)).map((note) => `of the image: ${note}`)]
}
