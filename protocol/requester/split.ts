/**
 * Converts between the two forms of a job with `spec.split`: its model runs on one provider, or is split by layers
 * across several (README, section 5.5).
 */
import { Feature, withFeature } from '../fit/features.ts'
import { withGuarantee } from '../fit/isolation.ts'
import { memberMemoryGb, type Stage } from '../fit/split.ts'
import { NO_RAY } from '../fit/versions.ts'
import type { AudienceRule } from '../job-spec.ts'
import type { SplitModel } from '../market/split.ts'
import type { Job } from './job.ts'

/** Restricts a split to friends, because its members can run code in each other's sandboxes. */
export const SPLIT_RULE: AudienceRule = { label: 'the split (only friends)', group: 'friends', names: [], peers: [] }

/** Whether the current attempt is split. */
export function isSplit(job: Job): boolean {
  return job.unsplitNeeds !== undefined
}

/** The job's model, if the job may be split. */
export function modelOf({ spec, unsplitNeeds }: Job): SplitModel | undefined {
  const { split, needs, data = [] } = spec
  const { nodes, gpus, sync, dataBytes } = unsplitNeeds ?? needs
  if (split === undefined || nodes !== 1 || gpus?.count !== 1 || sync !== undefined) return undefined
  const modelBytes = data.find(({ name }) => name === split.data)?.sizeBytes ?? 0
  return { ...split, modelBytes, otherBytes: dataBytes - modelBytes }
}

export function asUnsplit(job: Job): Job {
  const { unsplitNeeds: needs, ...rest } = job
  return needs === undefined ? job : { ...rest, spec: { ...job.spec, needs } }
}

/**
 * The split form of a job. Each provider only has to meet the requirements of one layer; the requester checks the
 * totals.
 */
export function asSplit(job: Job, nodes = 2): Job {
  const model = modelOf(job)
  const { needs: unsplitNeeds } = asUnsplit(job).spec
  if (model === undefined || unsplitNeeds.gpus === undefined) return job
  const needs = {
    ...withFeature(model.isolation ? withGuarantee(unsplitNeeds, model.isolation) : unsplitNeeds, Feature.split),
    nodes,
    perNode: true,
    ray: NO_RAY,
    dataBytes: model.otherBytes,
    gpus: { ...unsplitNeeds.gpus, minMemoryGb: memberMemoryGb(model) },
    minNodes: unsplitNeeds.minNodes > 0 ? nodes : 0
  }
  return { ...job, unsplitNeeds, spec: { ...job.spec, needs } }
}

/** The members of the last split that started, which have their layers on disk. */
export function earlierStages({ gangs, spec }: Job): Stage[] {
  const last = Object.values(gangs).findLast(({ startedAt, layers }) => startedAt !== undefined && layers !== undefined)
  return last?.members.map(({ peer }, rank) => ({ peer, layers: last.layers?.[rank] ?? 0 })) ?? spec.earlierStages ?? []
}
