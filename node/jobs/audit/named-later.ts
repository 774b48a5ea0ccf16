/** Finds the jobs that used a dataset before it was given a name. */
import { isAbsolute, join } from 'node:path'
import type { JobId } from '../../../protocol/messages/messages.ts'
import { jobInAddress } from '../../files/data/address.ts'
import { realPathOf, withParents } from '../../files/data/disk-files.ts'
import type { NamedData } from '../../files/data/library.ts'
import type { ResultPlaces } from '../../files/data/result-places.ts'
import type { JobFiles, JobRecord } from '../../files/transfer/job-files.ts'
import type { History } from '../history/history.ts'

export interface PastJobs {
  files: Pick<JobFiles, 'jobs' | 'get'>
  history: Pick<History, 'newestFirst'>
  /** The local paths to which job results were written. */
  resultPlaces: Pick<ResultPlaces, 'byWriter'>
}

/** What a job read and wrote. Paths are real paths. */
export interface DataFlow {
  job: JobId
  inputJobs: JobId[]
  inputs: string[]
  results: string[]
  /** Dataset name → `addedAt` of each dataset that the submission was checked against. See `JobOrigin`. */
  checkedFor: Record<string, number>
}

/** The data flows of all jobs, oldest first. */
export async function dataFlows({ files, history, resultPlaces }: PastJobs): Promise<DataFlow[]> {
  const copies = await resultPlaces.byWriter()
  const live = files.jobs().flatMap((job) => files.get(job) ?? [])
  const past: DataFlow[] = []
  for await (const slice of history.newestFirst())
    for (const { record } of slice) if (record !== undefined) past.push(await flowOf(record, copies))
  const flows = new Map(past.toReversed().map((flow) => [flow.job, flow]))
  for (const record of live) flows.set(record.job, await flowOf(record, copies))
  return [...flows.values()]
}

/**
 * Returns the jobs that read a dataset, directly or through the results of earlier jobs.
 * @param knownInputPaths input paths that are known to contain files of the dataset
 */
export async function derivedFrom(
  { name, path, addedAt }: NamedData,
  flows: readonly DataFlow[],
  knownInputPaths: readonly string[] = []
): Promise<DataFlow[]> {
  const derived = new Map<JobId, DataFlow>()
  const derivedPaths = new Set([await realPathOf(path)])
  const containingDirs = new Set([...withParents(derivedPaths).keys(), ...knownInputPaths])
  for (const flow of flows) {
    // Skip jobs whose input files were already checked against this dataset at submission. That check is more reliable
    // than comparing paths, whose content may have changed since.
    if (flow.checkedFor[name] === addedAt) continue
    const isDerived =
      flow.inputJobs.some((job) => derived.has(job)) ||
      flow.inputs.some((input) => containingDirs.has(input)) ||
      [...withParents(flow.inputs).keys()].some((parent) => derivedPaths.has(parent))
    if (!isDerived) continue
    derived.set(flow.job, flow)
    for (const result of flow.results) derivedPaths.add(result)
    for (const parent of withParents(flow.results).keys()) containingDirs.add(parent)
  }
  return [...derived.values()]
}

/** The job's own folders and log in its output directory. */
export function downloadsOf({ unpacked, output, logName }: JobRecord): string[] {
  return [...unpacked.flatMap(({ folder }) => folder || []), ...(logName === undefined ? [] : [join(output, logName)])]
}

async function flowOf(record: JobRecord, copies: ReadonlyMap<JobId, string[]>): Promise<DataFlow> {
  const { job, data = [], origin = {} } = record
  const roots = [...data.map(({ root }) => root), ...(origin.paths ?? [])]
  const results = [...downloadsOf(record), ...(origin.results ?? []), ...(copies.get(job) ?? [])]
  return {
    job,
    checkedFor: origin.checkedFor ?? {},
    inputJobs: [...(origin.jobs ?? []), ...roots.flatMap((root) => jobInAddress(root) ?? [])],
    inputs: await Promise.all(roots.filter(isAbsolute).map(realPathOf)),
    results: await Promise.all(results.map(realPathOf))
  }
}
