/** Decides what jobs take from the user's shell: by her earlier answers, and by one question about the rest. */
import { resolve } from 'node:path'
import { ANYONE } from '../../../core/text/only.ts'
import { isLocal } from '../../../jobs/fields/kinds.ts'
import { resolveStrict } from '../../../jobs/fields/strict.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { capitalised, plain } from '../../format/text.ts'
import type { ApiClient } from '../../http/client.ts'
import { recipeText } from '../../submit/job/recipe.ts'
import type { RunFlags } from '../../submit/job/submission.ts'
import {
  ALL,
  type Answer,
  audienceText,
  changeAnswers,
  isAllowed,
  isInPrivateNetwork,
  readAnswers,
  silentNo,
  type Subject,
  subjectText
} from '../../submit/shell/consent.ts'
import type { Finding } from '../../submit/shell/find.ts'
import {
  GIT_HISTORY,
  isGitHistory,
  isOutside,
  type Missing,
  type ShellProject,
  withMissing
} from '../../submit/shell/missing.ts'
import { isNamed, namedError, namedText } from '../../submit/shell/named.ts'
import { summaryLines } from '../../submit/shell/summary.ts'
import { withheldVariables } from '../../submit/shell/variables.ts'
import { type Output, type Sink, warn } from '../../terminal/output.ts'
import { canAsk } from '../../terminal/question.ts'
import { askToRunWithout, askToSend } from '../../terminal/shell-question.ts'
import type { NodeLocation } from '../connect.ts'
import { type Recipients, recipientsOf } from './recipients.ts'

export type ConsentFlags = Pick<RunFlags, 'yes' | 'dryRun'>

export interface Destination {
  client: ApiClient
  node: NodeLocation
  /** What the user has just chosen for jobs without a rule of their own. */
  only?: string
  /** Where the question goes under `--quiet`. */
  terminal?: Output | undefined
  /** The fields that a re-run takes from the earlier job. */
  inherited?: RunFlags | undefined
}

type Item = Missing & Subject & Recipients & { isInherited?: true }

/** For items that only appear in the hint. No answer matches it. */
const UNKNOWN: Recipients = { audience: { host: '', network: '', names: [ANYONE] } }

/** What a job gets in addition, and the fields that keep it with the audience of the user's answer. */
export interface Addition {
  missing: Missing[]
  only?: string
  withinSetting?: true
}

/** @throws UsageError */
export async function decide(
  { flags, env, output }: Invocation<ConsentFlags>,
  destination: Destination,
  findings: ReadonlyArray<Finding | undefined>
): Promise<Addition[]> {
  const { node, terminal = output } = destination
  const answers = readAnswers(node.dataDir)
  const jobs: Item[][] = []
  const isAsking = canAsk(terminal) && flags.yes !== true && flags.dryRun !== true
  for (const finding of findings)
    jobs.push(
      finding === undefined ? [] : await itemsOf(finding, answers, { ...destination, isAsking }, env, terminal.err)
    )
  const remembered = jobs.flatMap((items) => allowedOf(items, answers))
  if (remembered.length > 0) {
    const what = output.err.isTerminal ? summaryLines(remembered) : labelsOf(remembered)
    output.err.line(`also sending to ${whoOf(remembered, output.err)}: ${what.join(', ')}; see \`swarm consent\``)
  }
  const remember = async (newAnswers: Answer[]): Promise<void> => {
    answers.push(...newAnswers)
    if (newAnswers.length > 0)
      await changeAnswers(node.dataDir, (stored) => [...stored, ...newAnswers]).catch((error: unknown) =>
        warn(terminal.err, `your answer holds only for this run: ${plain((error as Error).message)}`)
      )
  }
  const isStrict = (index: number): boolean => resolveStrict(findings[index]?.project.fields ?? {}, node.config)
  const open = jobs.map((items) => openOf(items, answers))
  const outside = open.flatMap((items, index) => (isStrict(index) ? items.filter(isOutside) : []))
  if (isAsking && outside.length > 0) {
    if (!(await askToRunWithout(terminal.err, labelsOf(outside)))) throw namedError(outside)
    await remember(outside.map((item) => ({ ...subjectOf(item), isAllowed: false })))
  }
  const offers = open.flat().filter((item) => !isOutside(item))
  if (isAsking && offers.length > 0) await remember(await ask(terminal.err, offers))
  const chosen = jobs.map((items) => allowedOf(items, answers))
  const unanswered = jobs.map((items) => openOf(items, answers))
  const refused = jobs.flat().filter((item) => item.isInherited && isAllowed(answers, item) !== true)
  if (refused.length > 0)
    throw new UsageError(
      `this re-run would send ${labelsOf(refused).join(', ')} to ${whoOf(refused, output.err)}, which you have not allowed`,
      'restrict it with --only, or pass the flags that send them again'
    )
  const named = unanswered.map((items) => items.filter(isNamed))
  const stopping = named.flatMap((items, index) => (isStrict(index) && flags.dryRun !== true ? items : []))
  if (stopping.length > 0) throw namedError(stopping)
  if (named.flat().length > 0) warn(terminal.err, namedText(named.flat()))
  const unsent = unanswered.map((items) => items.filter((item) => !isOutside(item)))
  for (const line of new Set(unsent.filter((items) => items.length > 0).map(unsentText))) output.err.line(line)
  return chosen.map((missing, index) => {
    const only = missing[0]?.only
    if (only === undefined) return { missing }
    // Only a rule that the user gave the job replaces her `only` setting, which she may make stricter later.
    const hasOwnRule = findings[index]?.project.fields.only !== undefined
    return { missing, only, ...(!hasOwnRule && { withinSetting: true }) }
  })
}

/** Whether the user has ever agreed to send an environment with one of these projects. */
export function hasAgreedToPackages({ node }: Destination, findings: ReadonlyArray<Finding | undefined>): boolean {
  const roots = [ALL, ...findings.map((finding) => finding?.project.root)]
  return readAnswers(node.dataDir).some(
    (answer) => answer.kind === 'environment' && answer.isAllowed && roots.includes(answer.project)
  )
}

async function itemsOf(
  { project, missing }: Finding,
  answers: readonly Answer[],
  destination: Destination & { isAsking: boolean },
  env: NodeJS.ProcessEnv,
  err: Sink
): Promise<Item[]> {
  const own = answers.filter((answer) => [project.root, ALL].includes(answer.project))
  const allowed = own.filter((answer) => answer.isAllowed)
  const variables = new Set(allowed.flatMap(({ kind, name }) => (kind === 'variable' ? name : [])))
  for (const warning of withheldVariables(project, [...variables])) warn(err, plain(warning))
  const earlier = destination.inherited ?? {}
  const inherited = allowed
    .filter((answer) => earlier.only !== ANYONE && isSentBy(earlier, answer, project))
    .map((answer) => ({ ...answer, project: project.root, ...(isGitHistory(answer) && { name: GIT_HISTORY }) }))
  if (missing.length === 0 && inherited.length === 0) return []
  // No answer can hold, and a request that serves only the hint could fail the run.
  if (!destination.isAsking && own.length === 0)
    return missing.map((item) => ({ ...item, ...UNKNOWN, project: project.root }))
  const rule = project.fields.only ?? destination.only
  const recipients = await recipientsOf(destination, env, rule)
  // A re-run already has these fields, but its audience may have grown.
  const groups = Map.groupBy(inherited, ({ kind, name }) =>
    kind === 'path' || kind === 'variable' || isGitHistory({ kind, name }) ? `${kind} ${name}` : kind
  )
  const exceeded = [...groups.values()]
    .filter((group) => group.every((answer) => isAllowed(answers, { ...answer, ...recipients }) !== true))
    .flatMap((group) => group.slice(-1))
    .map((answer) => ({ ...answer, label: subjectText(answer), fields: {}, isInherited: true as const }))
  return [...exceeded, ...missing].map((item) => ({ ...item, ...recipients, project: project.root }))
}

function isSentBy(fields: RunFlags, { kind, name }: Answer, { dir, root }: ShellProject): boolean {
  if (kind === 'environment') return isLocal(fields.requirements ?? [])
  if (isGitHistory({ kind, name })) return fields.gitHistory === true
  if (kind === 'repository') return fields.repository === true
  if (name === ALL) return [(kind === 'variable' ? fields.shellEnv : fields.include) ?? []].flat().length > 0
  if (kind === 'variable') return [fields.shellEnv].flat().includes(name)
  return [fields.include ?? []].flat().some((path) => resolve(dir, path) === resolve(root, name.replace(/ -> .*/, '')))
}

/** What lies above the working directory stays here if the repository does. */
function allowedOf(items: readonly Item[], answers: readonly Answer[]): Item[] {
  const lacksRepository = items.some(
    (item) => item.kind === 'repository' && !isGitHistory(item) && isAllowed(answers, item) !== true
  )
  return items.filter(
    (item) => isAllowed(answers, item) === true && !(lacksRepository && item.fields.repository === true)
  )
}

/** The items that are neither allowed nor declined. A no to the repository is one to all that needs it. */
function openOf(items: readonly Item[], answers: readonly Answer[]): Item[] {
  const isDeclined = items.some(
    (item) => item.kind === 'repository' && !isGitHistory(item) && isAllowed(answers, item) === false
  )
  // Silence does not decline what the program names.
  const spoken = answers.filter(({ expiresAt }) => expiresAt === undefined)
  return items.filter(
    (item) =>
      (item.isUnasked !== true || isNamed(item)) &&
      isAllowed(isNamed(item) ? spoken : answers, item) === undefined &&
      !(isDeclined && item.kind !== 'repository' && item.fields.repository === true) &&
      !(isDeclined && isGitHistory(item))
  )
}

function subjectOf({ project, audience, kind, name }: Item): Subject {
  return { project, audience, kind, name }
}

/** Empty if the question is skipped. */
async function ask(err: Sink, items: readonly Item[]): Promise<Answer[]> {
  // "Your lab" says it all, but a list of peer IDs does not.
  const isLab = ({ audience }: Item): boolean => isInPrivateNetwork(audience) && audience.names.includes(ANYONE)
  const others = items.find((item) => item.others !== undefined && !isLab(item))?.others
  const warning = others && `${capitalised(others)} may receive and read what you send.`
  const labels = await askToSend(err, {
    who: whoOf(items, err),
    labels: labelsOf(items),
    summary: summaryLines(items),
    warning,
    kinds: [...new Set(items.map(({ kind }) => subjectText({ kind, name: ALL })))].join(', ')
  })
  if (labels === undefined) return []
  if (labels === 'timeout') err.line('no answer, which counts as no for an hour; `swarm consent forget` ends that')
  const silence = silentNo()
  const answers = items.flatMap((item): Answer[] => {
    const subject = subjectOf(item)
    if (labels === 'timeout') return [{ ...subject, ...silence }]
    if (Array.isArray(labels)) return [{ ...subject, isAllowed: labels.includes(plain(item.label)) }]
    const general = { ...subject, project: ALL, name: ALL, isAllowed: labels === 'always' }
    return isAllowed([general], subject) === undefined ? [general, { ...subject, isAllowed: true }] : [general]
  })
  // The steps of a pipeline often lack the same things.
  return [...new Map(answers.map((answer) => [JSON.stringify(answer), answer])).values()]
}

function unsentText(items: readonly Item[]): string {
  return `your shell has more than the job gets; to send it, add: ${recipeText({ flags: withMissing({}, items) })}`
}

function labelsOf(items: readonly Item[]): string[] {
  return [...new Set(items.map(({ label }) => plain(label)))]
}

function whoOf(items: readonly Recipients[], { isTerminal }: Sink): string {
  const audiences = items.map(({ audience }) => audience)
  return plain(audienceText(audiences, isTerminal && audiences.every(isInPrivateNetwork) ? 'your lab' : ANYONE))
}
