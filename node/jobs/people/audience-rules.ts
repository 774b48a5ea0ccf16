/**
 * Converts `--only`, the `only` setting and dataset rules into audience rules, which the protocol enforces. A job's
 * audience is the set of providers that may see it.
 */
import { type Contacts } from '../../../protocol/contacts.ts'
import type { AudienceRule } from '../../../protocol/job-spec.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import {
  audienceOf,
  chosenRules,
  describeAudience,
  hasOnlyDefault,
  needsAttested
} from '../../../protocol/requester/audience.ts'
import { omitUndefined } from '../../core/given.ts'
import { commaList } from '../../core/text/comma-list.ts'
import {
  ANYONE,
  asTyped,
  bareName,
  isBareName,
  isMemberEntry,
  isWithin,
  KEPT_DEFAULT,
  KEPT_MEMBERS,
  nameKey,
  ONLY_KEYWORDS,
  SAME_PREFIX,
  unmarked
} from '../../core/text/only.ts'
import { PEER_ID } from '../../core/text/peer-id.ts'
import type { DatasetUse, JobOrigin } from '../../files/data/dataset-use.ts'
import type { JobRecipe } from '../../files/transfer/job-files.ts'
import { PeopleError, PeopleErrorCode } from './errors.ts'
import { claimAdvice, type Meaning } from './names.ts'
import { memberAdvice, memberProblem } from './signed-names.ts'

/** The rule of a job for which the user has chosen none, where `defaultOnly` is `friends`. */
export const DEFAULT_RULE: AudienceRule = {
  label: 'the default (only friends)',
  group: 'friends',
  names: [],
  peers: [],
  isDefault: true
}

/** The `restrictedBy` field of a view. The default is not worth a line for each job. */
export function restrictionField(rules: readonly AudienceRule[] | undefined): { restrictedBy?: string[] } {
  const restrictedBy = chosenRules(rules).map(({ label }) => label)
  return restrictedBy.length === 0 ? {} : { restrictedBy }
}

/** Parses an `--only` value. Returns undefined for `anyone`, which is no restriction. */
export function parseRule(text: string, label: string = `--only ${text}`): AudienceRule | undefined {
  if (nameKey(text) === ANYONE) return undefined
  const words = commaList(text)
  const keys = words.filter((word) => !PEER_ID.test(word)).map(nameKey)
  return {
    label,
    ...omitUndefined({ group: (['friends', 'mine'] as const).find((group) => keys.includes(group)) }),
    names: keys.filter((key) => !ONLY_KEYWORDS.includes(key)),
    peers: words.filter((word) => PEER_ID.test(word))
  }
}

/**
 * Converts a typed rule into the form that is stored, in which a name alone is a friend's. It then keeps its meaning
 * when friends and members come and go.
 * @throws PeopleError with the code `badRule`
 */
export function storedRule(text: string, personNamed: (name: string) => Meaning | undefined): string {
  const words = commaList(text)
  const stored = words.flatMap((word) => {
    const entry = unmarked(word)
    if (word.startsWith(SAME_PREFIX) && personNamed(bareName(entry))?.member !== entry)
      throw new PeopleError(
        PeopleErrorCode.badRule,
        `--only: ${bareName(entry)} conflicts with ${entry}, because it does not mean that member here; change one of them`
      )
    const { friend, member } = (isBareName(word) ? personNamed(word) : undefined) ?? {}
    if (member === undefined) return entry
    return friend === undefined ? member : [word, member]
  })
  return stored.join() === words.join() ? text : [...new Set(stored)].join()
}

/**
 * Checks that each entry of a rule is a known keyword, friend, member or peer ID.
 * @throws PeopleError with the code `badRule`
 */
export function checkRule(text: string, contacts: Contacts, resolve?: RuleContext['resolve']): void {
  const label = `--only ${text}`
  const rule = parseRule(text)
  if (rule === undefined) return
  if (commaList(text).map(nameKey).includes(ANYONE))
    throw new PeopleError(
      PeopleErrorCode.badRule,
      `${label}: anyone cannot be combined with others; remove one of them`
    )
  if (needsAttested(contacts, [rule])) {
    if (commaList(text).length === 1) return
    throw new PeopleError(
      PeopleErrorCode.badRule,
      `${label}: attested cannot be combined with others, because a comma means "or"; use attested alone`
    )
  }
  for (const entry of rule.names.filter(isMemberEntry)) {
    const problem = memberProblem(contacts.members, entry)
    if (problem !== undefined) throw new PeopleError(PeopleErrorCode.badRule, `${label}: ${problem}`)
  }
  const friendNames = [...new Set(Object.values(contacts.friends))]
  const unknown = rule.names.find((name) => !isMemberEntry(name) && !friendNames.includes(name))
  if (unknown === undefined) return
  const names = [...new Set([...friendNames, ...Object.values(contacts.members ?? {}).map(bareName)])]
  const suggestion = names.length === 0 ? 'invite a friend with `swarm invite NAME`' : `one of ${names.join(', ')}`
  const problem =
    contacts.members === undefined || memberAdvice(contacts.members, unknown) !== undefined
      ? `you have no friend named ${unknown}`
      : `no friend or member is named ${unknown}`
  const advice =
    memberAdvice(contacts.members, unknown) ??
    claimAdvice(resolve?.(commaList(text).find((word) => nameKey(word) === unknown) ?? ''), 'use --only') ??
    `use mine, friends, anyone, a peer ID, or ${suggestion}`
  throw new PeopleError(PeopleErrorCode.badRule, `${label}: ${problem}; ${advice}`)
}

export interface JobWithRules {
  only?: string | undefined
  /** Whether the setting `only` applies in addition to the job's own rule, instead of being replaced by it. */
  withinSetting?: boolean | undefined
  datasets?: readonly DatasetUse[] | undefined
  origin?: JobOrigin | undefined
}

/**
 * Converts the rule of a job that a user submits, also in the flags with which it is repeated. A workload has converted
 * those of its jobs at its start.
 */
export function withTypedRule<Job extends JobWithRules & { recipe?: JobRecipe | undefined }>(
  job: Job,
  people: { storedRule: (text: string) => string }
): Job {
  if (job.origin?.setting !== undefined || job.only === undefined) return job
  const only = people.storedRule(job.only)
  const { recipe } = job
  if (recipe?.flags.only === undefined) return { ...job, only }
  const flags = { ...recipe.flags, only: people.storedRule(only) === only ? only : asTyped(only) }
  return { ...job, only, recipe: { ...recipe, flags } }
}

export function rulesOfDatasets(datasets: readonly DatasetUse[]): AudienceRule[] {
  return datasets.flatMap(
    ({ name, via, only = ANYONE }) =>
      parseRule(only, `the dataset ${name} (only ${only})${via === undefined ? '' : ` via ${via}`}`) ?? []
  )
}

export interface RuleContext {
  contacts: Contacts
  /** The setting `only`. */
  setting: string
  /** Takes the setting's place while that is empty. */
  defaultRule?: AudienceRule | undefined
  self: PeerId
  /** Whether this node can run jobs itself. */
  isProvider: boolean
  /** For advice about an unknown name. */
  resolve?: (name: string) => Meaning | undefined
}

/** What a workload or a deferred job stores at its submission, so that a wider setting does not affect it later. */
export function settingToKeep(node: Pick<RuleContext, 'contacts' | 'defaultRule'> & { only: string }): string {
  if (node.defaultRule !== undefined) return KEPT_DEFAULT
  return node.only === '' && node.contacts.isPrivate === true ? KEPT_MEMBERS : node.only
}

/** The rule of a setting that was stored at a submission. */
export function ruleOfKept(setting: string, { isPrivate }: Contacts): AudienceRule | undefined {
  if (setting === KEPT_MEMBERS) return isPrivate === true ? undefined : DEFAULT_RULE
  if (setting === KEPT_DEFAULT) return DEFAULT_RULE
  return parseRule(setting || ANYONE, `the setting only=${setting} at the workload's start`)
}

/**
 * All rules of a job. In stored rules, a name that is no longer a friend or member matches nobody, and the other names
 * still apply.
 * @throws PeopleError with the code `badRule` if no machine meets them all
 */
export function rulesOfJob(
  { only, withinSetting = false, datasets = [], origin }: JobWithRules,
  { contacts, setting, defaultRule, self, isProvider, resolve }: RuleContext
): AudienceRule[] {
  const workloadSetting = origin?.setting
  if (only !== undefined && workloadSetting === undefined) checkRule(only, contacts, resolve)
  const settingAtStart = only === undefined && workloadSetting !== setting ? workloadSetting : undefined
  const obeysSetting = only === undefined || (withinSetting && !isWithin(only, setting))
  // A workload stores nothing if it started in 0.8.0, or in the open network.
  const obeysDefault = only === undefined ? !workloadSetting : withinSetting
  const rules = [
    parseRule(only ?? ANYONE),
    obeysSetting ? parseRule(setting || ANYONE, `the setting only=${setting}`) : undefined,
    obeysDefault ? defaultRule : undefined,
    ruleOfKept(settingAtStart ?? '', contacts),
    origin?.secretIn === undefined ? undefined : parseRule('mine', `the secret in ${origin.secretIn} (only mine)`),
    ...rulesOfDatasets(datasets)
  ].filter((rule) => rule !== undefined)
  if (audienceOf(contacts, rules)?.some((peer) => peer !== self || isProvider) !== false) return rules
  // Without a rule of the user's, the job ends like any other that finds no provider, and a workload waits for one.
  if (hasOnlyDefault(contacts, rules)) return rules
  const isAttested = needsAttested(contacts, rules)
  // A workload waits instead of failing: its machines may be rebooting, or renewing their attestation after this node
  // slept, or the owner has yet to confirm a recovery.
  if ((isAttested || contacts.confinedTo !== undefined) && workloadSetting !== undefined) return rules
  const help = isAttested
    ? '`swarm attest` lists the attested machines, and why others were refused'
    : '`swarm friends` lists friends and bans, and `swarm own add NAME` marks a machine as yours'
  const [forMember] = rules.flatMap(({ names }) => names.flatMap((name) => memberAdvice(contacts.members, name) ?? []))
  const advice = rules.length === 0 ? '' : `; ${forMember ?? help}`
  throw new PeopleError(
    PeopleErrorCode.badRule,
    `no provider is allowed by ${describeAudience(contacts, rules)}, so nothing was sent${advice}`
  )
}
