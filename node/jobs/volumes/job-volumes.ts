/** Resolves the volumes that a submitted job requests, including the default one. */
import { hash } from 'node:crypto'
import { ALWAYS_ATTESTED, ATTESTED } from '../../../protocol/contacts.ts'
import type { JobVolume } from '../../../protocol/market/volumes.ts'
import type { Dataset } from '../../../protocol/messages/messages.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import { DEFAULT_VOLUME, mountPath, NO_DEFAULT_VOLUME, parseVolumes, volumesProblem } from '../../lease/volumes/spec.ts'
import { isMemberEntry } from '../../core/text/only.ts'
import { pathsOverlap } from '../../machine/privileged/host/within.ts'
import type { JobSubmission } from '../job.ts'
import { parseRule } from '../people/audience-rules.ts'
import { addsWorkers } from '../../../protocol/messages/roster.ts'

/** @throws NodeError volumeRefused */
export function jobVolumes(
  {
    volume,
    needs,
    source,
    origin,
    only,
    datasets = []
  }: Pick<JobSubmission, 'volume' | 'needs' | 'source' | 'origin' | 'only' | 'datasets'>,
  data: readonly Dataset[]
): { volumes?: JobVolume[] } {
  const volumes = parseVolumes(volume)
  const problem = volumesProblem(volumes)
  if (problem !== undefined) throw new NodeError(NodeErrorCode.volumeRefused, problem.join(': '))
  const overridesDefault = volumes.some(
    ({ name, path }) => name === DEFAULT_VOLUME.name || pathsOverlap(mountPath(path), mountPath(DEFAULT_VOLUME.path))
  )
  // A job that an untrusted provider may join while it runs gets no default volume.
  const mayAddMembers = (needs.nodes > 1 && needs.sync === 'local') || (addsWorkers(needs) && !hasOneOwner(only))
  if (!overridesDefault && !mayAddMembers && needs.forget !== true && ![volume].flat().includes(NO_DEFAULT_VOLUME)) {
    const inputs = data.map(({ name, manifest }) => [name, manifest.sha256])
    const dirs = 'dir' in source ? [source.dir] : (origin?.dirs ?? [source.archive])
    volumes.push({ ...DEFAULT_VOLUME, defaultFor: digestOf([dirs, inputs]) })
  }
  // A dataset can be restricted to certain providers (`only`). The name gets a suffix for these datasets, so that a
  // volume cannot carry their data into a job without that restriction.
  const restricted = datasets.flatMap(({ name, only }) => (only === undefined ? [] : [name])).toSorted()
  const suffix = restricted.length === 0 ? '' : `@${digestOf(restricted)}`
  return volumes.length === 0 ? {} : { volumes: volumes.map((one) => ({ ...one, name: one.name + suffix })) }
}

/** Whether the rule allows only the user's machines, or only those of one friend. */
function hasOneOwner(only: string | undefined): boolean {
  const rule = only === undefined ? undefined : parseRule(only)
  if (rule === undefined || rule.peers.length > 0) return false
  const { group, names } = rule
  if (group !== undefined) return group === 'mine' && names.length === 0
  if (names.some(isMemberEntry)) return false
  return new Set(names).size === 1 && !names.includes(ATTESTED) && !names.includes(ALWAYS_ATTESTED)
}

function digestOf(value: unknown): string {
  return hash('sha256', JSON.stringify(value)).slice(0, 8)
}
