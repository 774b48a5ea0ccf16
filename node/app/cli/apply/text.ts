/** The sentences of `swarm job apply`. File names are a provider's text. */
import { dirname, join, relative } from 'node:path'
import { fittingNames } from '../../../core/text/some-names.ts'
import { shownName } from '../../../files/archive/byte-names.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import type { Decision, KeepReason, Question } from '../../apply/plan.ts'
import { applyCommand, type JobRecord } from '../../apply/record.ts'
import type { Undone } from '../../apply/undo.ts'
import { plain } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { shortPath } from '../../job-text/summary.ts'
import type { Sink } from '../../terminal/output.ts'

const MAX_NAMES = 8

const REASONS: Readonly<Record<KeepReason, string>> = {
  git: 'it belongs to git',
  virtualenv: 'it belongs to a Python environment',
  swarm: "it is one of Swarm's own files",
  'home-hidden': 'it is a hidden file of your home',
  'home-library': 'it is in ~/Library',
  'search-path': 'it is in a directory on PATH',
  changed: 'it has changed here since the submission',
  database: 'it would not match the other files of its SQLite database',
  open: 'a program here has its SQLite database open',
  pinned: 'unfinished work still reads it',
  conflict: 'the providers returned different versions',
  overlap: 'a job that was submitted later also wrote it',
  occupied: 'the job moved or removed a directory that has other files here',
  moved: 'the job moved it to a place that is not applied',
  'through-link': 'it would be written through a link',
  'other-type': 'one side has a directory where the other has a file',
  'hard-link': 'it has a hard link here, which the job got as a separate file. Use a symlink',
  'other-owner': 'it belongs to another user or group',
  unsafe: 'it is unreadable, or a link that leaves the result',
  unconfirmed: 'it needs your yes',
  failed: 'it could not be written'
}

const QUESTIONS: Readonly<Record<Question, string>> = {
  stranger: "comes from a stranger's machine",
  incomplete: 'is incomplete',
  overlap: 'replaces what an overlapping job wrote',
  source: 'changes or deletes your files',
  unsent: 'replaces unsent files (--include sends them)',
  code: 'writes code',
  link: 'links to your files',
  hidden: 'writes hidden files, which may be settings',
  outside: 'writes outside the project'
}

const VERBS = {
  add: 'added',
  append: 'appended to',
  replace: 'replaced',
  chmod: 'changed the mode of',
  delete: 'deleted',
  restore: 'restored',
  remove: 'removed'
}

type Outcome = Pick<Undone, 'path' | 'reason' | 'error'> &
  Partial<Pick<Decision, 'questions' | 'type' | 'origin'>> & { action: string }

function shownPath(path: string, { project, home }: JobRecord): string {
  const short = isWithin(path, project) && isWithin(process.cwd(), project) ? relative('.', path) || '.' : path
  return plain(shownName(short === path && isWithin(path, home) ? `~/${relative(home, path)}` : short))
}

/** Names directories instead of their files, as far up as it takes to keep the list short. */
function listOf(paths: readonly string[], record: JobRecord, maxChars = Infinity): string {
  let names = paths.map((path) => shownPath(path, record))
  const depthOf = (name: string): number => name.replace(/^(~|\.\.)?\/|\/$/g, '').split('/').length
  for (let depth = names.reduce((most, name) => Math.max(most, depthOf(name)), 1); depth > 1; depth--) {
    if (names.length <= MAX_NAMES) break
    names = [...new Set(names.map((name) => (depthOf(name) === depth ? `${dirname(name)}/` : name)))]
  }
  return fittingNames(names, MAX_NAMES, maxChars)
}

export function questionLines(err: Sink, files: readonly Decision[], record: JobRecord): string[] {
  const maxChars = err.isTerminal ? err.width - 1 : Infinity
  const lines = Object.entries(QUESTIONS).flatMap(([question, text]) => {
    const paths = files.flatMap(({ path, questions }) => (questions.includes(question as Question) ? path : []))
    const start = `  ${text}: `
    return paths.length === 0 ? [] : start + listOf(paths, record, maxChars - start.length)
  })
  return [`The result of ${record.job}`, ...lines]
}

function reasonText({ reason = 'failed', error }: Outcome): string {
  return error === undefined ? REASONS[reason] : `${REASONS[reason]} (${plain(error)})`
}

/** One line for each file, for `--dry-run`. */
export function printChanges(out: Sink, files: readonly Outcome[], record: JobRecord): void {
  for (const file of files.filter(({ action }) => action !== 'same')) {
    const { action, path, questions = [] } = file
    const asks = questions.length === 0 ? '' : `asks: ${questions.join(', ')}`
    const note = action === 'keep' ? reasonText(file) : asks
    out.line(`${action.padEnd(7)}  ${shownPath(path, record)}${note && `  ${out.colors.dim(`(${note})`)}`}`)
  }
}

/** One line for each action that was done, such as `added 2 files: a, b`. */
export function printDone(err: Sink, files: readonly Outcome[], record: JobRecord): void {
  // The files in a moved directory stand for it.
  const shown = files.filter(({ type, origin }) => type !== 'folder' || origin === undefined)
  for (const [action, verb] of Object.entries(VERBS)) {
    const paths = shown.flatMap((file) => (file.action === action ? file.path : []))
    if (paths.length > 0) err.line(`${verb} ${count(paths.length, 'file')}: ${listOf(paths, record)}`)
  }
}

/** One line for each reason. @param label such as `not applied` */
export function printKept(err: Sink, label: string, files: readonly Outcome[], record: JobRecord): void {
  const kept = files.filter(({ action }) => action === 'keep')
  for (const [reason, group] of Map.groupBy(kept, reasonText)) {
    const paths = group.map(({ path }) => path)
    err.line(`${err.colors.yellow(`${label}, because ${reason}:`)} ${listOf(paths, record)}`)
  }
}

/** Names the directory of the result that has the job's commits, if it made any. */
export function printWhereCommits(err: Sink, files: readonly Decision[], { project }: JobRecord): void {
  const git = join(project, '.git')
  const ref = files.find(({ path, action }) => action === 'keep' && isWithin(path, join(git, 'refs')))
  if (ref === undefined) return
  const folder = join(ref.from, relative(ref.path, git))
  err.line(`${err.colors.dim('→')} the job's commits and refs are in ${plain(shortPath(folder))}`)
}

export function printWhereKept(err: Sink, files: readonly Decision[], record: JobRecord): void {
  if (files.every(({ action }) => action !== 'keep')) return
  const command = applyCommand(record)
  const isUnconfirmed = files.some(({ reason }) => reason === 'unconfirmed')
  const advice = isUnconfirmed ? `; check it with \`${command} --dry-run\`, and apply it with \`${command} --yes\`` : ''
  err.line(`${err.colors.dim('→')} the rest stays in ${plain(shortPath(record.output))}${advice}`)
  const occupants = [...new Set(files.map((file) => file.occupants ?? []))].flat()
  if (occupants.length > 0)
    err.line(
      `${err.colors.dim('→')} the job did not get ${listOf(occupants, record)}; move that away, and run: ${command}`
    )
}

/** Names the files that an overlapping job wrote too, and where each job's version is. */
export function printOverlaps(
  err: Sink,
  files: readonly Decision[],
  record: JobRecord,
  recordOf: (job: string) => JobRecord | undefined
): void {
  const decided = files.filter(({ action, reason }) => action !== 'keep' || reason === 'overlap')
  for (const [job, group] of Map.groupBy(decided, ({ rival }) => rival)) {
    if (job === undefined) continue
    const paths = group.map(({ path }) => path)
    const other = recordOf(job)
    const places = [record, other].flatMap((each) => (each === undefined ? [] : plain(shortPath(each.output))))
    const isEarlier = (other?.submittedAt ?? 0) <= record.submittedAt
    err.line(`${err.colors.yellow(`${job} overlapped with this job, and also changed:`)} ${listOf(paths, record)}`)
    const outcome = `the project has the version of ${isEarlier ? 'this job' : job}, which was submitted later`
    err.line(`${err.colors.dim('→')} ${outcome}; both are in ${places.join(' and ')}`)
    err.line(
      `${err.colors.dim('→')} to choose the other version: ${applyCommand({ ...record, ...(isEarlier && { job }) })}`
    )
  }
}

export function printRemaining(err: Sink, job: string, paths: readonly string[], record: JobRecord): void {
  err.line(`${err.colors.yellow(`the same directories still have files of ${job}:`)} ${listOf(paths, record)}`)
}

export function printApart(err: Sink, record: JobRecord): void {
  const start = err.colors.yellow(`the result stays in ${plain(shortPath(record.output))}, because`)
  err.line(`${start} a git checkout has changed the job's files since the submission`)
  err.line(`${err.colors.dim('→')} to put it into the project: ${applyCommand(record)}`)
}
