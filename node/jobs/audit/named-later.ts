/** Finds the jobs that had a dataset before it got its name. */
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
  resultPlaces: Pick<ResultPlaces, 'byWriter'>
}

/** What a job read and wrote. Paths are real paths. */
export interface DataFlow {
  job: JobId
  inputJobs: JobId[]
  inputs: string[]
  results: string[]
  /** See `JobOrigin`. */
  checkedFor: Record<string, number>
}

/** All jobs, the oldest first. */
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
 * The jobs that read a dataset, or the result of an earlier one of them.
 * @param holders inputs that are known to have files of the dataset
 */
export async function derivedFrom(
  { name, path, addedAt }: NamedData,
  flows: readonly DataFlow[],
  holders: readonly string[] = []
): Promise<DataFlow[]> {
  const derived = new Map<JobId, DataFlow>()
  const places = new Set([await realPathOf(path)])
  const containing = new Set([...withParents(places).keys(), ...holders])
  for (const flow of flows) {
    // Its submission saw the files themselves, whereas a path may have had other content since.
    if (flow.checkedFor[name] === addedAt) continue
    const isDerived =
      flow.inputJobs.some((job) => derived.has(job)) ||
      flow.inputs.some((input) => containing.has(input)) ||
      [...withParents(flow.inputs).keys()].some((parent) => places.has(parent))
    if (!isDerived) continue
    derived.set(flow.job, flow)
    for (const result of flow.results) places.add(result)
    for (const parent of withParents(flow.results).keys()) containing.add(parent)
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
