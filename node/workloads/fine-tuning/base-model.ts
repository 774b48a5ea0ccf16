/** Describes the base model of a service's fine-tuning job, so that its memory can be estimated. */
import { readdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { isLocalDataPath } from '../../files/data/address.ts'
import type { DataNode } from '../../files/data/data-node.ts'
import { isHubAddress, isRepository } from '../../files/models/address.ts'
import type { TuningPlan } from '../serving/setup.ts'
import type { ModelFiles } from './memory.ts'

/**
 * Takes the `fineTuning` section of a service file. Returns undefined unless the model's config is on a hub or in a
 * local directory.
 */
export async function describeBase(
  data: Pick<DataNode, 'describe'>,
  { model, job }: TuningPlan
): Promise<ModelFiles | undefined> {
  const dataset = job.data?.find(({ name }) => name === model)
  const path = isRepository(model) ? `hf:${model}` : dataset?.path
  if (path === undefined) return undefined
  if (isHubAddress(path)) return await data.describe(path, dataset?.hub)
  // An unreadable directory is ignored here, because submitting the job reports it.
  return isLocalDataPath(path) ? await describeFolder(path).catch(() => undefined) : undefined
}

async function describeFolder(dir: string): Promise<ModelFiles> {
  const texts = new Map([['config.json', await readFile(join(dir, 'config.json'), 'utf8')]])
  const files = (await readdir(dir)).map(async (path) => ({ path, sizeBytes: (await stat(join(dir, path))).size }))
  return { texts, files: await Promise.all(files) }
}
