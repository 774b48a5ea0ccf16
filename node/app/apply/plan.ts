/** Decides what happens to each file of a result. No IO: `survey.ts` gathers the facts. */
import { dirname, resolve } from 'node:path'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { databasePathOf, journalsOf } from './databases.ts'
import { type EntryType, parentsOf, targetIn } from '../../files/tree/disk.ts'
import { isCode, isInCache, isLoadedCode, isLoadedSetting } from './loading.ts'
import { modeAfter } from './modes.ts'
import { type ProtectedReason, Protection, type Surroundings } from './protection.ts'

/** A file, a link or an empty directory of a member's result. What the job has deleted has no `version` or `from`. */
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
  /** When it was put into the result directory. */
  arrivedAtMs?: number | undefined
  /** That of a small file with one name, as it was hashed, so that it is read only once. */
  content?: Buffer | undefined
}

/** What this machine has at a returned path, above one, or among the files of its database. */
export interface Local {
  type: EntryType
  version: string
  stamp: string
  mode: number
  /** Whether it has changed since the submission. */
  isChanged: boolean
  /** Whether the user has changed it since the submission. */
  isEdited: boolean
  /** Its version in the job's upload, or empty if that is unknown. Undefined if the job did not get it. */
  sentVersion: string | undefined
  sentMode: number | undefined
  wasSentWithContent: boolean
  isTracked: boolean
  /** Whether an earlier apply has written this version. */
  isReturned: boolean
  isEmpty: boolean
  /** Whether it is the main file of an SQLite database. */
  isDatabase: boolean
  /** Whether it is another user's, in the temporary directory that all users share. */
  isForeign: boolean
}

/** Bytes of a file, from `at` to just before `end`. */
export interface Range {
  at: number
  end: number
}

/** What a job has appended. */
export interface Append {
  /** In the job's version. */
  range: Range
  /** How many bytes the present file must share with the beginning of the job's. */
  sharedBytes: number
  /** The SHA-256 of the range. */
  digest: string
  /** How many of them an earlier apply has written. */
  arrivedBytes: number
}

/** The user's entry that a new one stands in for, because the job has renamed or replaced it. */
export interface Origin {
  path: string
  mode: number
}

/** The jobs that wrote a path without this job having seen it. */
export interface Overlap {
  /** The one that was submitted last. */
  job: string
  /** Whether it was submitted after this one. */
  isLater: boolean
  /** Whether one that was submitted after this one did more than append. */
  isRewrittenLater: boolean
}

export interface Facts extends Surroundings {
  returned: readonly Returned[]
  local: ReadonlyMap<string, Local>
  /** By path, where the job has only appended. */
  appends: ReadonlyMap<string, Append>
  /** By path, where an overlapping job has written too. */
  overlaps: ReadonlyMap<string, Overlap>
  /** By path, where the job has moved an entry to. */
  origins: ReadonlyMap<string, Origin>
  umask: number
  /** Whether the user has named this job, so that its version may replace that of a later one. */
  isRequested: boolean
  /** Questions that concern every file. */
  doubts: readonly Doubt[]
  tmp: string
  /** The directories in which the user works or has code. */
  codeFolders: ReadonlySet<string>
  /** The user's earlier answers for these providers. */
  approvals: readonly Approval[]
  /** The uploaded files that the user has deleted or renamed since, and that must not come back. */
  removed: ReadonlySet<string>
  /** The directories that the job has moved or removed, with what they hold here that it did not get. */
  occupied: ReadonlyMap<string, readonly string[]>
  /** The files that the job has deleted, but of which nobody knows whether they are what it got. */
  unrecorded: ReadonlySet<string>
  /** The files that unfinished work reads from this disk. */
  pinned: ReadonlySet<string>
  /** The uploaded files with another uploaded name that has not returned. The job had two separate copies. */
  hardLinked: ReadonlySet<string>
}

/** A yes to a question, for a path and all below it. */
export interface Approval {
  question: Question
  path: string
}

export type Doubt = 'stranger' | 'incomplete'
export type Question = Doubt | 'overlap' | 'source' | 'unsent' | 'code' | 'link' | 'hidden' | 'outside'

export type KeepReason =
  | ProtectedReason
  | 'changed'
  | 'conflict'
  | 'overlap'
  | 'occupied'
  | 'moved'
  | 'database'
  | 'open'
  | 'pinned'
  | 'through-link'
  | 'other-type'
  | 'other-owner'
  | 'hard-link'
  | 'unsafe'
  | 'unconfirmed'
  | 'failed'

export interface Decision extends Returned {
  /** `same`: this machine has it already. `keep`: what is here stays, and the file stays in the result. */
  action: 'add' | 'append' | 'replace' | 'chmod' | 'delete' | 'same' | 'keep'
  reason?: KeepReason
  append?: Append | undefined
  /** Set if the entry takes over the owner and the other attributes of one of the user's. `mode` is its new one. */
  origin?: Origin | undefined
  /** An overlapping job that wrote this path too, so that the project cannot have the changes of both. */
  rival?: string | undefined
  /** With `same`: whether it gets the time that it has in the result. */
  isTouched?: true
  /** With the reason `occupied`: the entries of its directory that the job did not get. */
  occupants?: readonly string[]
  /** With the reason `failed`: the system's error. */
  error?: string
  /** What the user must agree to before it is written. */
  questions: Question[]
  /** Outside the project: the directory for which a yes is remembered, since each run may name its files anew. */
  place?: string
  local: Local | undefined
}

/** Returns one decision for each path. One that becomes or stops being a directory has its deletion first. */
export function planApply(facts: Facts): Decision[] {
  return withWholeMoves(withWholeRetypings(facts))
}

/** A file is not deleted if its content would then be at none of the places that the job gave it. */
export function withWholeMoves(plan: readonly Decision[]): Decision[] {
  const files = plan.filter((file) => !isDeletion(file) && file.type === 'file')
  const stranded = new Set(files.flatMap(({ action, version }) => (action === 'keep' ? version : [])))
  for (const { action, version } of files) if (action !== 'keep') stranded.delete(version)
  return plan.map((file): Decision => {
    const { action, local } = file
    const isStranded = action === 'delete' && local?.isEmpty === false && stranded.has(local.version)
    return isStranded ? { ...file, action: 'keep', reason: 'moved', questions: [] } : file
  })
}

function withWholeRetypings(facts: Facts): Decision[] {
  const retyped = retypedPaths(facts.returned)
  if (retyped.size === 0) return decideEach(facts)
  const retypedAt = (path: string): string | undefined => [...parentsOf(path), path].find((step) => retyped.has(step))
  const isInTheWay = (file: Returned): boolean => isDeletion(file) && retypedAt(file.path) !== undefined
  const plan = [
    ...decideEach({ ...facts, returned: facts.returned.filter(isInTheWay) }),
    ...decideEach({
      ...facts,
      local: new Map([...facts.local].filter(([path]) => retypedAt(path) === undefined)),
      removed: new Set([...facts.removed].filter((path) => retypedAt(path) === undefined)),
      returned: facts.returned.filter((file) => !isInTheWay(file))
    })
  ]
  // The old entry goes only if the new one comes, and the reverse.
  return [...Map.groupBy(plan, ({ path }) => retypedAt(path))].flatMap(([path, group]): Decision[] => {
    if (path === undefined) return group
    const reason = group.find(({ action }) => action === 'keep')?.reason
    const questions = [...new Set(group.flatMap((file) => file.questions))]
    if (reason === undefined) return group.map((file) => ({ ...file, questions }))
    const added = group.filter((file) => !isDeletion(file))
    return added.map((file) => ({ ...file, action: 'keep', reason: file.reason ?? reason, questions: [] }))
  })
}

/** Where the job has replaced a file with a directory, or the reverse. */
function retypedPaths(returned: readonly Returned[]): Set<string> {
  const deletions = returned.filter(isDeletion)
  if (deletions.length === 0) return new Set()
  const { files, folders } = pathsByType(returned.filter((file) => !isDeletion(file)))
  return new Set(deletions.flatMap(({ path, type }) => ((type === 'folder' ? files : folders).has(path) ? path : [])))
}

/** `folders` includes the directories above the entries. */
export function pathsByType(entries: readonly Returned[]): { files: Set<string>; folders: Set<string> } {
  const files = new Set(entries.flatMap(({ path, type }) => (type === 'folder' ? [] : path)))
  const folders = new Set(entries.map(({ path, type }) => (type === 'folder' ? path : dirname(path))))
  for (const folder of folders) folders.add(dirname(folder))
  return { files, folders }
}

export function foldersAbove(paths: readonly string[]): Set<string> {
  const folders = new Set(paths.map(dirname))
  for (const folder of folders) folders.add(dirname(folder))
  return folders
}

function decideEach(facts: Facts): Decision[] {
  const protection = new Protection(facts)
  const byPath = Map.groupBy(facts.returned, ({ path }) => path)
  const parents = foldersAbove(facts.returned.flatMap((file) => (isDeletion(file) ? [] : file.path)))
  const approved = new Set(facts.approvals.map(({ question, path }) => `${question} ${path}`))
  const isConflict = ({ path, type, version }: Returned): boolean =>
    byPath.get(path)?.some((other) => other.version !== version) === true ||
    ((type !== 'folder' || version === '') && parents.has(path)) ||
    parentsOf(path).some((parent) => byPath.get(parent)?.some((other) => other.type !== 'folder'))
  const occupantsAt = (path: string): readonly string[] | undefined =>
    facts.occupied.size === 0
      ? undefined
      : [...parentsOf(path), path].map((step) => facts.occupied.get(step)).findLast(Boolean)

  const decide = (file: Returned): Decision => {
    const { path } = file
    const local = facts.local.get(path)
    const known = { ...file, local, append: facts.appends.get(path), origin: originOf(file, facts), questions: [] }
    const occupants = occupantsAt(path)
    if (occupants !== undefined) return { ...known, action: 'keep', reason: 'occupied', occupants }
    const flaw = isConflict(file) ? 'conflict' : file.type === 'other' ? 'unsafe' : undefined
    if (flaw !== undefined) return { ...known, action: 'keep', reason: protection.reasonFor(path) ?? flaw }
    const overlap = known.append === undefined ? facts.overlaps.get(path) : undefined
    const same = ifAlreadyHere(known, overlap, facts, protection)
    if (same !== undefined && !changesMode(known)) return same
    if (same !== undefined) return withMode(same, facts, protection, approved)
    const reason = protectedReason(file, protection) ?? obstacleOf(file, facts)
    if (reason !== undefined) return { ...known, action: 'keep', reason }
    const rival = overlap?.job
    if (overlap?.isLater === true && !facts.isRequested) return { ...known, action: 'keep', reason: 'overlap', rival }
    return withQuestions({ ...known, action: actionOf(known), rival }, facts, approved)
  }
  const plan = [...byPath.values()].flatMap((versions) => versions.slice(0, 1)).map(decide)
  return withWholeDatabases(plan, facts.local)
}

function originOf(file: Returned, { local, origins, umask }: Facts): Origin | undefined {
  if (isDeletion(file) || (file.type !== 'file' && file.type !== 'folder')) return undefined
  const here = local.get(file.path)
  // The job has made its own of a directory that it did not get, such as `/tmp`.
  const isSame = here?.type === file.type && (here.type === 'file' || here.sentVersion !== undefined)
  const own = isSame ? { path: file.path, mode: here.mode } : undefined
  const origin = here?.version === file.version ? own : (origins.get(file.path) ?? own)
  return origin && { path: origin.path, mode: modeAfter(file, origin.mode, umask, local.get(origin.path)?.sentMode) }
}

export function changesMode({ path, local, origin }: Pick<Decision, 'path' | 'local' | 'origin'>): boolean {
  return origin?.path === path && local !== undefined && (origin.mode & 0o777) !== (local.mode & 0o777)
}

/** For an entry whose content this machine has. */
function withMode(file: Decision, facts: Facts, protection: Protection, approved: ReadonlySet<string>): Decision {
  const isForeign = [...parentsOf(file.path), file.path].some((step) => facts.local.get(step)?.isForeign)
  const reason = protectedReason(file, protection) ?? (isForeign ? 'other-owner' : undefined)
  if (reason !== undefined) return { ...file, action: 'keep', reason }
  return withQuestions({ ...file, action: 'chmod' }, facts, approved)
}

/** Undefined unless this machine has the content that the job wrote. */
function ifAlreadyHere(
  file: Omit<Decision, 'action'>,
  overlap: Overlap | undefined,
  { doubts }: Facts,
  protection: Protection
): Decision | undefined {
  const { local, append, version } = file
  if (append !== undefined) return hasArrived(append) ? { ...file, action: 'same' } : undefined
  if (isDeletion(file)) return local === undefined ? { ...file, action: 'same', rival: overlap?.job } : undefined
  if (local?.version === version) {
    const mayTouch = doubts.length === 0 && protectedReason(file, protection) === undefined
    // Both jobs may have appended the same rows to nothing.
    const rival = local.type === 'file' && !local.isEmpty && !local.wasSentWithContent ? overlap?.job : undefined
    return { ...file, action: 'same', rival, ...(mayTouch && { isTouched: true }) }
  }
  // The job has only touched what the user has edited.
  return local?.sentVersion === version && !local.isReturned ? { ...file, action: 'same' } : undefined
}

/** @param approved has `QUESTION PATH` for each of the user's earlier answers */
function withQuestions(file: Decision, facts: Facts, approved: ReadonlySet<string>): Decision {
  const { path, local, rival } = file
  const isApproved = (question: Question): boolean =>
    approved.size > 0 &&
    // An earlier yes does not cover what the user has written into an unsent file since.
    (question !== 'unsent' || local?.isReturned === true) &&
    [...parentsOf(path), path].some((step) => approved.has(`${question} ${step}`))
  const open = questionsOf(file, facts).filter((question) => !isApproved(question))
  return {
    ...file,
    questions: [...facts.doubts, ...(rival !== undefined && facts.isRequested ? ['overlap' as const] : []), ...open],
    ...(open.includes('outside') && { place: placeOf(path, facts) })
  }
}

function hasArrived({ range, arrivedBytes }: Append): boolean {
  return range.at + arrivedBytes === range.end
}

function actionOf(file: Omit<Decision, 'action'>): Decision['action'] {
  if (isDeletion(file)) return 'delete'
  if (file.local === undefined) return 'add'
  return file.append === undefined ? 'replace' : 'append'
}

function isDeletion({ from }: Returned): boolean {
  return from === ''
}

export function isWrite({ action }: Pick<Decision, 'action'>): boolean {
  return action !== 'same' && action !== 'keep'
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

function obstacleOf(file: Returned, facts: Facts): KeepReason | undefined {
  const { path, type } = file
  const above = parentsOf(path).flatMap((parent) => facts.local.get(parent) ?? [])
  const local = facts.local.get(path)
  if (above.some((parent) => parent.type === 'link')) return 'through-link'
  if (above.some((parent) => parent.type !== 'folder')) return 'other-type'
  if (above.some((parent) => parent.isForeign) || local?.isForeign === true) return 'other-owner'
  if (local === undefined) return facts.removed.has(path) ? 'changed' : undefined
  if (local.type === 'link' && type !== 'link') return 'through-link'
  const isOtherType = type === 'folder' || local.type === 'folder' || local.type === 'other'
  if (isOtherType && !isDeletion(file)) return 'other-type'
  if ((local.isEdited && !facts.appends.has(path)) || facts.unrecorded.has(path)) return 'changed'
  if (facts.hardLinked.has(path) && !isDeletion(file)) return 'hard-link'
  return facts.pinned.has(path) ? 'pinned' : undefined
}

function questionsOf(file: Returned, facts: Facts): Question[] {
  const { path, type } = file
  const { project, codeFolders } = facts
  const replaced = type === 'folder' ? undefined : facts.local.get(path)
  const isSent = replaced?.sentVersion !== undefined
  const isHers =
    replaced !== undefined && (replaced.isTracked || (!replaced.isReturned && !isInCache(path.slice(project.length))))
  const isLoadable = type !== 'folder' && !isDeletion(file)
  const applies: Array<[Question, boolean]> = [
    ['outside', !isWithin(path, project)],
    ['source', isHers && (isSent || replaced.isTracked)],
    // The local run might have added to such a file, but the job began an empty one.
    ['unsent', isHers && !isSent && !replaced.isEmpty && !isRunLink(path, replaced, codeFolders)],
    ['code', isLoadable && isLoadedCode(path, codeFolders)],
    ['link', leadsToHers(file, facts)],
    ['hidden', isLoadable && isLoadedSetting(path, codeFolders)]
  ]
  return applies.flatMap(([question, isAsked]) => (isAsked ? [question] : []))
}

/** Such as `wandb/latest-run`, which each run replaces. */
function isRunLink(path: string, { version }: Local, codeFolders: ReadonlySet<string>): boolean {
  const target = targetIn(version)
  const folder = dirname(path)
  return target !== undefined && !codeFolders.has(folder) && isWithin(resolve(folder, target), folder)
}

/** A link could make the next local run write to the user's file, or give returned code a name that is imported. */
function leadsToHers({ path, version }: Returned, facts: Facts): boolean {
  const text = targetIn(version)
  if (text === undefined) return false
  const target = resolve(dirname(path), text)
  const local = facts.local.get(target)
  if (local?.type === 'folder' && facts.codeFolders.has(target)) return true
  if (local !== undefined && local.type !== 'folder' && !local.isReturned) return true
  if (!facts.codeFolders.has(dirname(path))) return false
  return facts.returned.some((other) => dirname(other.path) === target && isCode(other.path))
}

/** The innermost directory of a path that exists here, but never all of the home or of `/tmp`. */
function placeOf(path: string, { local, project, home, tmp }: Facts): string {
  const steps = [...parentsOf(path), path].filter((step) => ![project, home, tmp].some((own) => isWithin(own, step)))
  return steps.findLast((step) => local.get(step)?.type === 'folder') ?? steps[0] ?? path
}

/** What a yes for this file also allows in later results of the same providers. */
export function approvalsOf({ path, place = path, questions }: Decision): Approval[] {
  return questions
    .filter((question) => question !== 'stranger' && question !== 'incomplete' && question !== 'overlap')
    .map((question) => ({ question, path: question === 'outside' ? place : path }))
}
