/**
 * A pipeline's inputs are snapshotted at submission, so it cannot read a path that an unfinished upstream job has yet
 * to write.
 */
import { isAbsolute } from 'node:path'
import { isBucketUrl } from '../../files/buckets/address.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { unfinishedAmong } from '../../jobs/unfinished.ts'
import { pathsOverlap } from '../../machine/privileged/host/within.ts'
import { WorkloadError } from '../base/errors.ts'
import { resultsReadBy } from './order.ts'
import type { SavedStep } from './setup.ts'

/**
 * Checks the pipeline's inputs against its unfinished upstream jobs. Returns a warning for each bucket, since such a
 * job may still write to it.
 * @param inputs the input files of the maps
 * @throws WorkloadError ORDER if an input overlaps the result directory of such a job
 */
export async function checkUnwritten(
  node: Pick<SwarmNode, 'findAwaited'>,
  steps: ReadonlyArray<Pick<SavedStep, 'name' | 'after' | 'job' | 'map'>>,
  inputs: readonly string[]
): Promise<string[]> {
  const dependencies = steps.flatMap((step) => [...step.after, ...resultsReadBy(step)])
  const externalJobs = dependencies.filter((dependency) => !steps.some(({ name }) => name === dependency))
  const inputPaths = [...steps.flatMap(({ job }) => job.data ?? []).flatMap(({ path }) => path ?? []), ...inputs]
  const unfinished = await unfinishedAmong(externalJobs, async (job) => await node.findAwaited(job))
  return unfinished.flatMap(({ name, output }) => {
    const path = inputPaths.find((inputPath) => isAbsolute(inputPath) && pathsOverlap(inputPath, output))
    if (path !== undefined) {
      const message = `the pipeline reads ${path}, where the job ${name} has yet to write its results: use job:${name} as a dataset, or wait for that job first`
      throw new WorkloadError('steps', 'ORDER', message)
    }
    return inputPaths
      .filter((inputPath) => isBucketUrl(inputPath))
      .map((url) => `the pipeline reads ${url} as it is now, without what the job ${name} may still write there`)
  })
}
