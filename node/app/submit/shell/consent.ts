/**
 * The user's answers about what jobs may take from her shell. They are names, never values. Only commands read them:
 * the API has no route for them, so MCP and API keys neither give nor inherit consent.
 */
import { cliFilePath } from '../../../core/config/root-settings.ts'
import { withFileLock } from '../../../core/disk/file-lock.ts'
import { makeFolderSync } from '../../../core/disk/folder.ts'
import type { Stored } from '../../../core/state/schemas.ts'
import { readState, writeState } from '../../../core/state/state-files.ts'
import { ANYONE } from '../../../core/text/only.ts'
import { isGitHistory, isOutside } from './missing.ts'

export type Answer = Stored<'consent'>['answers'][number]
export type Subject = Omit<Answer, 'isAllowed' | 'expiresAt'>
export type Audience = Answer['audience']

/** The project and the name of an answer that holds for all of its kind. */
export const ALL = '*'
const ALL_TEXTS = {
  environment: 'your environments',
  repository: 'git',
  path: 'ignored files',
  variable: 'variables'
}

const LOCK_TIMEOUT_MS = 30_000
const SILENT_NO_MS = 3_600_000

export function readAnswers(dataDir: string, now = Date.now()): Answer[] {
  const answers = readState<Stored<'consent'>>(cliFilePath(dataDir, 'consent.json'))?.answers ?? []
  return answers.filter(({ expiresAt = Infinity }) => expiresAt > now)
}

/** Silence is a no for a while, so that an unattended loop waits only once. */
export function silentNo(): Omit<Answer, keyof Subject> {
  return { isAllowed: false, expiresAt: Date.now() + SILENT_NO_MS }
}

export async function changeAnswers(dataDir: string, change: (answers: Answer[]) => Answer[]): Promise<void> {
  const file = cliFilePath(dataDir, 'consent.json')
  // With `--on`, this machine may never have had a node.
  makeFolderSync(dataDir, 0o700)
  const write = async (): Promise<void> => writeState(file, { answers: change(readAnswers(dataDir)) })
  await withFileLock(`${file}.lock`, write, () => {}, AbortSignal.timeout(LOCK_TIMEOUT_MS))
}

/**
 * A yes also holds for a narrower audience, and a no for a wider one. The latest counts, and the project's own answers
 * come before those for all projects. Undefined if none holds.
 */
export function isAllowed(answers: readonly Answer[], subject: Subject): boolean | undefined {
  const { kind, audience } = subject
  const answerFor = (project: string, name: string): boolean | undefined =>
    answers
      .filter((answer) => answer.project === project && answer.kind === kind && answer.name === name)
      .findLast((answer) => (answer.isAllowed ? covers(answer.audience, audience) : covers(audience, answer.audience)))
      ?.isAllowed
  const general = answerFor(ALL, ALL)
  // A link in a cloned project may lead to any file of the user's.
  const leadsOut = isOutside(subject) || subject.name.includes(' -> ')
  return answerFor(subject.project, subject.name) ?? (general === true && leadsOut ? undefined : general)
}

export function covers(wide: Audience, narrow: Audience): boolean {
  if (wide.host !== narrow.host || wide.network !== narrow.network) return false
  return wide.names.includes(ANYONE) || narrow.names.every((name) => wide.names.includes(name))
}

/** The name of a private network is followed by its mark. */
export function isInPrivateNetwork({ network }: Audience): boolean {
  return network.includes('@')
}

export function reachesStrangers(audience: Audience): boolean {
  return audience.names.includes(ANYONE) && !isInPrivateNetwork(audience)
}

/** @param everyone the word for an audience without limits */
export function audienceText(audiences: readonly Audience[], everyone: string = ANYONE): string {
  const names = new Set(audiences.flatMap((audience) => audience.names))
  const who = names.has(ANYONE) ? everyone : [...names].join(', ') || 'your machines'
  return audiences[0]?.host ? `${who} through ${audiences[0].host}` : who
}

export function subjectText({ kind, name }: Pick<Subject, 'kind' | 'name'>): string {
  if (name === ALL) return ALL_TEXTS[kind]
  if (isGitHistory({ kind, name })) return 'the git history'
  if (kind === 'repository') return name === '.git' ? 'the git commit' : 'the repository'
  return kind === 'environment' ? `the environment ${name}` : name
}
