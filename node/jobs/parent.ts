/** Which service, map, study or pipeline has started a job. The browser uses this too, so it does no IO. */
import type { JobOrigin } from '../files/data/dataset-use.ts'

export const PARENT_KINDS = ['service', 'map', 'study', 'pipeline'] as const

export interface Parent {
  kind: (typeof PARENT_KINDS)[number]
  name: string
}

/** Each kind's folder in the data directory, and its prefix in `WorkloadCosts`. */
const STORED_AS: ReadonlyArray<{ kind: Parent['kind']; folder: string; account: string }> = [
  { kind: 'service', folder: 'services', account: 'service' },
  { kind: 'map', folder: 'maps', account: 'map' },
  { kind: 'study', folder: 'studies', account: 'study' },
  { kind: 'pipeline', folder: 'steps', account: 'steps' }
]

const PINS = /^([^/]+)\/([^/]+)\//
const ARCHIVE = /\/([^/]+)\/([^/]+)\/(?:program|programs\/\w+)\.tar\.zst$/

/** Such as `map/render`. Workloads of different kinds can have the same name. */
export function parentKey({ kind, name }: Parent): string {
  return `${kind}/${name}`
}

/** @param word a name, or a `parentKey` */
export function isCalled(parent: Parent | undefined, word: string): boolean {
  return parent !== undefined && (parent.name === word || parentKey(parent) === word)
}

/** The key in the history's section under which `CostLedger` notes the workload of a job that is in the state. */
export function parentNoteKey(job: string): string {
  return `parent/${job}`
}

/** From the accounts that a job counts towards. The workers of a step's map belong to the pipeline. */
export function parentOfAccounts(workloads: readonly string[]): Parent | undefined {
  const parents = workloads.flatMap((workload) => {
    const [prefix, name = ''] = workload.split('/')
    return STORED_AS.filter(({ account }) => account === prefix).map(({ kind }) => ({ kind, name }))
  })
  return parents.find(({ kind }) => kind === 'pipeline') ?? parents[0]
}

/** From the workload's files that a job was given. The records of 0.5.0 name them too. */
export function parentOfOrigin({ archive, pins = '' }: JobOrigin = {}): Parent | undefined {
  // A fine-tuning shares the pins of its service, but not its program.
  if (archive === undefined) return undefined
  // The map of a step has an archive of its own, and the pins of its pipeline.
  const [, found, name = ''] = PINS.exec(pins) ?? ARCHIVE.exec(archive) ?? []
  const kind = STORED_AS.find(({ folder }) => folder === found)?.kind
  return kind && { kind, name }
}
