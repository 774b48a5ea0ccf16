/** A pipeline is pinned at its submission, so it cannot read from the place where a job before it has yet to write. */
import { isAbsolute } from 'node:path'
import { isBucketUrl } from '../../files/buckets/address.ts'
import { overlap } from '../../files/data/library.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { unfinishedAmong } from '../../jobs/unfinished.ts'
import { WorkloadError } from '../base/errors.ts'
import { readBy } from './order.ts'
import type { SavedStep } from './setup.ts'

/**
 * Returns warnings about buckets, which such a job may or may not write to.
 * @param inputs the files of the maps
 * @throws WorkloadError ORDER for a path in its result directory
 */
export async function checkUnwritten(
  node: Pick<SwarmNode, 'findJob'>,
  steps: ReadonlyArray<Pick<SavedStep, 'name' | 'after' | 'job' | 'map'>>,
  inputs: readonly string[]
): Promise<string[]> {
  const named = steps.flatMap((step) => [...step.after, ...readBy(step)])
  const outside = named.filter((word) => !steps.some(({ name }) => name === word))
  const places = [...steps.flatMap(({ job }) => job.data ?? []).flatMap(({ path }) => path ?? []), ...inputs]
  const unfinished = await unfinishedAmong(outside, async (job) => await node.findJob(job))
  return unfinished.flatMap(({ name, output }) => {
    const path = places.find((place) => isAbsolute(place) && overlap(place, output))
    if (path !== undefined) {
      const message = `the pipeline reads ${path}, where the job ${name} has yet to write its results: use job:${name} as a dataset, or wait for that job first`
      throw new WorkloadError('steps', 'ORDER', message)
    }
    return places
      .filter((place) => isBucketUrl(place))
      .map((url) => `the pipeline reads ${url} as it is now, without what the job ${name} may still write there`)
  })
}
