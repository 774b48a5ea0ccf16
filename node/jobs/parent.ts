/**
 * A job's parent: the service, map, study or pipeline that started it. The browser uses this module too, so it does no
 * IO.
 */
import type { JobOrigin } from '../files/data/dataset-use.ts'

export const PARENT_KINDS = ['service', 'map', 'study', 'pipeline'] as const

export interface Parent {
  kind: (typeof PARENT_KINDS)[number]
  name: string
}

/** Each kind's folder in the data directory, and its prefix in `WorkloadCosts`. */
const STORAGE_BY_KIND: ReadonlyArray<{ kind: Parent['kind']; folder: string; account: string }> = [
  { kind: 'service', folder: 'services', account: 'service' },
  { kind: 'map', folder: 'maps', account: 'map' },
  { kind: 'study', folder: 'studies', account: 'study' },
  { kind: 'pipeline', folder: 'steps', account: 'steps' }
]

const PINS_PATH = /^([^/]+)\/([^/]+)\//
const ARCHIVE_PATH = /\/([^/]+)\/([^/]+)\/(?:program|programs\/\w+)\.tar\.zst$/

export function isMapWorker({ command }: { command: readonly string[] }): boolean {
  return command.some((word) => /^(\.\.\/)*_swarm_map\.py$/.test(word))
}

/** Such as `map/render`. Workloads of different kinds can have the same name. */
export function parentKey({ kind, name }: Parent): string {
  return `${kind}/${name}`
}

/** @param nameOrKey a workload name, or a `parentKey` */
export function matchesParent(parent: Parent | undefined, nameOrKey: string): boolean {
  return parent !== undefined && (parent.name === nameOrKey || parentKey(parent) === nameOrKey)
}

/** The database key under which `CostLedger` records the workload of a job that is still in the protocol's state. */
export function parentNoteKey(job: string): string {
  return `parent/${job}`
}

/**
 * Derives a job's parent from the cost accounts that it is charged to. If a pipeline step runs a map, the map's workers
 * belong to the pipeline.
 */
export function parentOfAccounts(workloads: readonly string[]): Parent | undefined {
  const parents = workloads.flatMap((workload) => {
    const [prefix, name = ''] = workload.split('/')
    return STORAGE_BY_KIND.filter(({ account }) => account === prefix).map(({ kind }) => ({ kind, name }))
  })
  return parents.find(({ kind }) => kind === 'pipeline') ?? parents[0]
}

/**
 * Derives a job's parent from the paths of its workload's files: `archive`, the packed working directory, and `pins`,
 * the file that pins model commits.
 */
export function parentOfOrigin({ archive, pins = '' }: JobOrigin = {}): Parent | undefined {
  // A fine-tuning job shares its service's pins file but not its archive, so pins alone do not identify a parent.
  if (archive === undefined) return undefined
  // Check the pins first: a map that runs as a pipeline step has its own archive, but uses the pipeline's pins file.
  const [, workloadFolder, name = ''] = PINS_PATH.exec(pins) ?? ARCHIVE_PATH.exec(archive) ?? []
  const kind = STORAGE_BY_KIND.find(({ folder }) => folder === workloadFolder)?.kind
  return kind && { kind, name }
}
