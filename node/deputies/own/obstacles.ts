/** Finds why a job must stay on the user's own machine instead of going to her deputy. */
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import type { AudienceRule } from '../../../protocol/job-spec.ts'
import type { Requirements } from '../../../protocol/messages/messages.ts'
import { CREDITS } from '../../../protocol/payment/money.ts'
import { isInAudience } from '../../../protocol/requester/audience.ts'
import { ANYONE } from '../../core/text/only.ts'
import type { ProviderListing, SwarmNode } from '../../jobs/node.ts'
import { parseRule } from '../../jobs/people/audience-rules.ts'
import type { DeputyView } from './schema.ts'
import { findBlockedWebhook, needsThisMachine } from './webhooks.ts'
import { areEnough } from '../../../protocol/fit/advert.ts'

const NO_MONEY = 'a deputy cannot spend money'

export interface CheckedJob {
  needs: Omit<Requirements, 'archiveBytes' | 'requirements' | 'dataBytes'>
  command: string[]
  /** Includes the audience of the user's answer about her shell. */
  only?: string | undefined
  volume?: string[] | undefined
  notify?: string[] | undefined
}

type Node = Pick<SwarmNode, 'people' | 'providers' | 'provider' | 'tokens' | 'limit' | 'quote'>

/** What a deputy may never do, or would do wrongly. Returns a clause that follows "because". */
export function findRefusal(
  { people }: Node,
  deputy: Pick<DeputyView, 'host' | 'terms'>,
  job: CheckedJob
): string | undefined {
  const { host, terms } = deputy
  const { notify = [] } = job
  const setting = people.defaultRule ?? parseRule(people.only || ANYONE, `the setting only=${people.only}`)
  const excluding = [parseRule(people.storedRule(job.only ?? ANYONE)), setting].find(
    (rule) => rule !== undefined && !isInAudience(people.contacts, [rule], host.peer)
  )
  if (excluding !== undefined) return `${excluding.label} does not allow ${host.name}`
  if (!isInAudience(people.contacts, [], host.peer)) return `you have banned ${host.name}`
  // Providers keep a volume for one requester, so the deputy's would be empty.
  if ((job.volume ?? []).length > 0) return 'its volumes belong to this machine'
  if (notify.some(needsThisMachine)) return 'a deputy can notify only https webhooks'
  const blocked = findBlockedWebhook(notify, terms?.dataHosts ?? [])
  return blocked && `${host.name} does not let deputies reach the webhook on ${blocked}`
}

/** What the job would lose at the deputy, such as its providers or a start at once. Returns a clause too. */
export async function findDrawback(node: Node, job: CheckedJob): Promise<string | undefined> {
  const { needs } = job
  if (needs.forget === true) return "your deputy's host would keep a copy despite --forget"
  const { allowed, usable } = await findProviders(node, job)
  const self = allowed.find((provider) => provider.self)
  if (
    self !== undefined &&
    needs.gpus !== undefined &&
    needs.nodes === 1 &&
    hasFreeGpus(node, needs.totalGpus ?? needs.gpus.count)
  )
    return "this machine's own GPU is free for it"
  if (!areEnough(needs, advertsOf(usable))) {
    if (allowed.some(isPooled)) return 'it needs a pool'
    if (allowed.some((provider) => isOfOwnToken(node, provider))) return 'it needs a machine of your join tokens'
    if (allowed.some((provider) => isOfFriendsToken(node, provider)))
      return "it needs a machine of a friend's join tokens"
    if (self !== undefined) return 'it needs this machine as a provider'
  }
  return (await needsMoney(node, job, usable)) ? NO_MONEY : undefined
}

/** A service that cannot get its providers has no time limit that would end it. Returns a clause too. */
export async function findUnpayable(node: Node, job: CheckedJob): Promise<string | undefined> {
  const { usable } = await findProviders(node, job)
  return (await needsMoney(node, job, usable)) ? NO_MONEY : undefined
}

/** The providers that the job allows, and those of them that a deputy can use. */
async function findProviders(node: Node, job: CheckedJob): Promise<Record<'allowed' | 'usable', ProviderListing[]>> {
  const { only: setting, defaultRule, contacts } = node.people
  const rule =
    job.only === undefined ? (defaultRule ?? parseRule(setting || ANYONE)) : parseRule(node.people.storedRule(job.only))
  const rules: AudienceRule[] = rule === undefined ? [] : [rule]
  const { providers } = await node.providers({ ...job.needs, archiveBytes: 0, requirements: '', dataBytes: 0 })
  const allowed = providers.filter(({ peer, poolOf }) => isInAudience(contacts, rules, poolOf ?? peer))
  const usable = allowed.filter(
    (provider) =>
      !provider.self && !isPooled(provider) && !isOfOwnToken(node, provider) && !isOfFriendsToken(node, provider)
  )
  return { allowed, usable }
}

function isPooled({ pool, poolOf }: ProviderListing): boolean {
  return pool !== undefined || poolOf !== undefined
}

function isOfOwnToken({ tokens }: Node, { peer }: ProviderListing): boolean {
  return tokens.view.some(({ machines }) => machines.some((machine) => machine.peer === peer))
}

function isOfFriendsToken({ people }: Node, { peer }: ProviderListing): boolean {
  return Object.hasOwn(people.contacts.friendsProviders ?? {}, peer)
}

function advertsOf(providers: readonly ProviderListing[]): Array<ProviderListing['advert']> {
  return providers.map(({ advert }) => advert)
}

function hasFreeGpus({ provider }: Node, count: number): boolean {
  const { settings, leases, queue = [], notOffered } = provider.view()
  const leased = leases.reduce((sum, { units }) => sum + units.length, 0)
  return notOffered === undefined && queue.length === 0 && settings.units.length - leased >= count
}

/** Only a provider knows whether it charges this user, so they are asked. */
async function needsMoney(node: Node, job: CheckedJob, providers: readonly ProviderListing[]): Promise<boolean> {
  const sellers = providers.filter(({ advert }) => advert.payment !== undefined).map(({ peer }) => peer)
  if (sellers.length === 0 || node.limit.view().limit === undefined) return false
  const prices = await node.quote(job, sellers).catch((error: unknown) => {
    // The other providers may still accept it.
    if (error instanceof NodeError && error.code === NodeErrorCode.overLimit) return []
    throw error
  })
  if (!prices.some(({ currency, highestMicro }) => currency !== undefined && highestMicro > 0)) return false
  const free = providers.filter(({ peer }) => !sellers.includes(peer))
  const smallestSeller = providers
    .filter(({ peer }) => sellers.includes(peer))
    .sort((a, b) => a.advert.units.length - b.advert.units.length)
    .slice(0, 1)
  // The prices do not say which seller is free for this user, so the smallest one stands for it.
  if (prices.some(({ currency }) => currency === undefined)) free.push(...smallestSeller)
  const offersMoney = (job.needs.limitUnit ?? CREDITS) !== CREDITS
  return offersMoney || !areEnough(job.needs, advertsOf(free))
}
