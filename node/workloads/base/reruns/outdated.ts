/** Decides whether finished work must run again although its identity is the same. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { unlessMissing } from '../../../core/disk/missing.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { parseVolumes } from '../../../lease/volumes/spec.ts'
import type { ProgramJob } from '../program-job.ts'
import { HUB_PINS_FILE } from '../workloads.ts'

export interface HubNode {
  data: Pick<SwarmNode['data'], 'commitOf'>
}

export const NEW_MODEL = 'a model has a new commit'

/**
 * For each job of a finished workload, why something that it could read may have changed, or undefined. The jobs share
 * their commits, so any of them may have loaded a model.
 * @param dir the workload's directory
 */
export async function whyOutdated(
  node: HubNode,
  dir: string,
  jobs: readonly ProgramJob[]
): Promise<Array<string | undefined>> {
  if (await hasMovedModels(node, dir)) return jobs.map(() => NEW_MODEL)
  return jobs.map(({ volume, needs }) =>
    parseVolumes(volume).length > 0 || needs.egress === 'internet'
      ? 'it reads a named volume or the internet'
      : undefined
  )
}

/**
 * Whether a model that was loaded by name has another commit now. Without an answer from the hub it has not, as for a
 * local program with a cache.
 */
async function hasMovedModels(node: HubNode, dir: string): Promise<boolean> {
  const text = await readFile(join(dir, HUB_PINS_FILE), 'utf8').catch(unlessMissing)
  const checks = Object.entries(JSON.parse(text ?? '{}') as Record<string, string>).map(async ([name, commit]) => {
    const [repository = '', revision = ''] = name.split('@')
    return revision !== commit && ((await node.data.commitOf(repository, revision)) ?? commit) !== commit
  })
  return (await Promise.all(checks)).includes(true)
}
