/** Describes the base model of a service's fine-tuning job, so that its memory can be estimated. */
import { existsSync } from 'node:fs'
import { readdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { isLocalDataPath } from '../../files/data/address.ts'
import type { DataNode } from '../../files/data/data-node.ts'
import { isHubAddress, isRepository } from '../../files/models/address.ts'
import { chatTemplateOf } from '../../files/models/chat-template.ts'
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

/** The base model's chat template: empty if it has none, undefined if it is unknown. */
export async function baseTemplate(data: Pick<DataNode, 'describe'>, plan: TuningPlan): Promise<string | undefined> {
  const model = await describeBase(data, plan).catch(() => undefined)
  return model && chatTemplateOf(model)
}

async function describeFolder(dir: string): Promise<ModelFiles> {
  const texts = new Map([['config.json', await readFile(join(dir, 'config.json'), 'utf8')]])
  for (const name of ['tokenizer_config.json', 'chat_template.json', 'chat_template.jinja'])
    if (existsSync(join(dir, name))) texts.set(name, await readFile(join(dir, name), 'utf8'))
  const files = (await readdir(dir)).map(async (path) => ({ path, sizeBytes: (await stat(join(dir, path))).size }))
  return { texts, files: await Promise.all(files) }
}
