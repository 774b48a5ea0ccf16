/** Decides what happens to each file of a result. No IO: `survey.ts` gathers the facts. */
import { basename, dirname, relative, resolve } from 'node:path'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { databasePathOf, journalsOf } from './databases.ts'
import { type EntryType, isExecutable, parentsOf, targetIn } from '../../files/tree/disk.ts'
import { fold, type ProtectedReason, Protection, type Surroundings } from './protection.ts'

/** A file, a link or an empty directory of a member's result. */
export interface Returned {
  /** Where the local run would have written it. */
  path: string
  /** Where it lies in the result directory. */
  from: string
  /** `other` also stands for a link that leaves the result, and for a file that cannot be read. */
  type: EntryType
  version: string
  mode: number
  mtimeMs: number
}

/** What this machine has at a returned path, above one, or among the files of its database. */
export interface Local {
  type: EntryType
  version: string
  stamp: string
  /** Whether it has changed since the submission. */
  isChanged: boolean
  /** Whether a submission uploads it without `--include`. */
  isSource: boolean
  /** Whether `--include` sent it with this job. */
  isIncluded: boolean
  isEmpty: boolean
  /** Whether it is the main file of an SQLite database. */
  isDatabase: boolean
  /** Whether it is another user's, in the temporary directory that all users share. */
  isForeign: boolean
}

export interface Facts extends Surroundings {
  returned: readonly Returned[]
  local: ReadonlyMap<string, Local>
  /** Questions that concern every file. */
  doubts: readonly Doubt[]
}

export type Doubt = 'stranger' | 'incomplete'
export type Question = Doubt | 'source' | 'unsent' | 'code' | 'executable' | 'link' | 'hidden' | 'outside'

export type KeepReason =
  | ProtectedReason
  | 'changed'
  | 'conflict'
  | 'database'
  | 'open'
  | 'through-link'
  | 'other-type'
  | 'other-owner'
  | 'unsafe'
  | 'unconfirmed'
  | 'failed'

export interface Decision extends Returned {
  /** `same`: this machine has it already. `keep`: what is here stays, and the file stays in the result. */
  action: 'add' | 'replace' | 'delete' | 'same' | 'keep'
  reason?: KeepReason
  /** With the reason `failed`: the system's error. */
  error?: string
  /** What the user must agree to before it is written. */
  questions: Question[]
  local: Local | undefined
}

/** Files that an interpreter, a build tool, an installer or a coding agent runs or obeys. */
const CODE_EXTENSION =
  /\.(py[cdiwxz]?|ipynb|(ba|z|k|c|fi)?sh|command|ps1|bat|cmd|[cm]?[jt]sx?|rb|pl|php|lua|r|jl|go|rs|java|jar|scala|swift|c|cc|cpp|cuh?|h|hpp|so|dylib|dll|exe|whl|egg|mk|cmake|smk|nf|nix|sbatch|slurm|desktop)$/
const CODE_NAME =
  /^((gnu)?makefile|justfile|snakefile|dockerfile|pipfile|head|cmakelists\.txt|(pyproject|uv|pixi|cargo|mise)\.toml|(uv|poetry|pixi)\.lock|setup\.cfg|(tox|pytest)\.ini|package\.json|(dvc|environment|taskfile|(docker-)?compose)\.ya?ml|requirements.*\.txt|(agents|claude)\.md)$/

/** Returns one decision for each path. */
export function planApply(facts: Facts): Decision[] {
  const protection = new Protection(facts)
  const byPath = Map.groupBy(facts.returned, ({ path }) => path)
  const parents = new Set(facts.returned.flatMap(({ path }) => parentsOf(path)))
  const isConflict = ({ path, type, version }: Returned): boolean =>
    byPath.get(path)?.some((other) => other.version !== version) === true ||
    (type !== 'folder' && parents.has(path)) ||
    parentsOf(path).some((parent) => byPath.get(parent)?.some((other) => other.type !== 'folder'))

  const plan = [...byPath.values()]
    .flatMap((versions) => versions.slice(0, 1))
    .map((file): Decision => {
      const local = facts.local.get(file.path)
      const decision = { ...file, local, questions: [] }
      if (isConflict(file)) return { ...decision, action: 'keep', reason: 'conflict' }
      if (file.type === 'other') return { ...decision, action: 'keep', reason: 'unsafe' }
      if (local?.version === file.version) return { ...decision, action: 'same' }
      const reason = protectedReason(file, protection) ?? obstacleOf(file, facts)
      if (reason !== undefined) return { ...decision, action: 'keep', reason }
      return { ...decision, action: local === undefined ? 'add' : 'replace', questions: questionsOf(file, facts) }
    })
  return withWholeDatabases(plan, facts.local)
}

export function isWrite({ action }: Pick<Decision, 'action'>): boolean {
  return action === 'add' || action === 'replace' || action === 'delete'
}

/**
 * Beside the journal of another version, a database is corrupt. So its files get the same questions, and are all kept if
 * one of them must stay.
 */
function withWholeDatabases(plan: readonly Decision[], local: ReadonlyMap<string, Local>): Decision[] {
  const groups = Map.groupBy(plan, ({ path }) => databasePathOf(path))
  return plan.map((file): Decision => {
    const database = databasePathOf(file.path)
    if (local.get(database)?.isDatabase !== true || file.action === 'keep' || file.action === 'same') return file
    const group = groups.get(database) ?? []
    const stays = (path: string): boolean => !group.some((each) => each.path === path)
    const isMixed =
      group.some(({ action }) => action === 'keep') ||
      (stays(database) && local.get(database)?.isChanged === true) ||
      journalsOf(database).some((journal) => stays(journal) && local.get(journal)?.isEmpty === false)
    if (isMixed) return { ...file, action: 'keep', reason: 'database', questions: [] }
    return { ...file, questions: [...new Set(group.flatMap(({ questions }) => questions))] }
  })
}

function protectedReason({ path, version }: Returned, protection: Protection): ProtectedReason | undefined {
  const target = targetIn(version)
  if (target === undefined) return protection.reasonFor(path)
  // The next local run would write through the link.
  const targetReason = protection.reasonFor(resolve(dirname(path), target))
  return protection.reasonFor(path) ?? protection.reasonForLink(path) ?? targetReason
}

function obstacleOf({ path, type }: Returned, facts: Facts): KeepReason | undefined {
  const above = parentsOf(path).flatMap((parent) => facts.local.get(parent) ?? [])
  const local = facts.local.get(path)
  if (above.some((parent) => parent.type === 'link')) return 'through-link'
  if (above.some((parent) => parent.type !== 'folder')) return 'other-type'
  if (above.some((parent) => parent.isForeign) || local?.isForeign === true) return 'other-owner'
  if (local === undefined) return undefined
  if (local.type === 'link' && type !== 'link') return 'through-link'
  if (type === 'folder' || local.type === 'folder' || local.type === 'other') return 'other-type'
  return local.isChanged ? 'changed' : undefined
}

function questionsOf({ path, type, mode }: Returned, { project, local, doubts }: Facts): Question[] {
  const name = fold(basename(path))
  const replaced = local.get(path)
  // The local run might have added to such a file, but the job began an empty one.
  const isUnsent = replaced?.type === 'file' && !replaced.isSource && !replaced.isIncluded && !replaced.isEmpty
  const applies: Array<[Question, boolean]> = [
    ['outside', !isWithin(path, project)],
    ['source', replaced?.isSource === true],
    ['unsent', isUnsent],
    ['code', type !== 'folder' && (CODE_EXTENSION.test(name) || CODE_NAME.test(name))],
    ['executable', type === 'file' && isExecutable(mode)],
    ['link', type === 'link'],
    ['hidden', /(^|\/)\.(?!\.\/)/.test(relative(project, path))]
  ]
  return [...doubts, ...applies.flatMap(([question, isAsked]) => (isAsked ? [question] : []))]
}
