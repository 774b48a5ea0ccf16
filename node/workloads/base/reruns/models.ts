/** Compares the model commits that a workload's jobs have loaded with those that the hub has now. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { unlessMissing } from '../../../core/disk/missing.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { HUB_PINS_FILE } from '../workloads.ts'

export interface HubNode {
  data: Pick<SwarmNode['data'], 'commitOf'>
}

/**
 * Whether a model that was loaded by name has another commit now. Without an answer from the hub it has not, as for a
 * local program with a cache.
 * @param dir the workload's directory
 */
export async function hasMovedModels(node: HubNode, dir: string): Promise<boolean> {
  const text = await readFile(join(dir, HUB_PINS_FILE), 'utf8').catch(unlessMissing)
  const checks = Object.entries(JSON.parse(text ?? '{}') as Record<string, string>).map(async ([name, commit]) => {
    const [repository = '', revision = ''] = name.split('@')
    return revision !== commit && ((await node.data.commitOf(repository, revision)) ?? commit) !== commit
  })
  return (await Promise.all(checks)).includes(true)
}
