/** The list of machines: this node's own, its friends' and those of its private network. */
import { NO_REQUIREMENTS, type PeerId, type ResourceAdvert } from '../../../protocol/messages/messages.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import { given } from '../../core/given.ts'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../core/text/duration.ts'
import { settleWithin } from '../../core/waiting.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import type { P2p, PeerView } from '../../network/p2p/p2p.ts'
import type { MemberNames } from '../people/member-names.ts'
import type { PeopleNode } from '../people/people-node.ts'
import { type KnownMachines, lastingPart } from './known-machines.ts'
import { advertReport } from './report.ts'
import { type Answer, ReportRequests } from './report-requests.ts'
import { type MachineView, MAX_NAME_CHARS, type Report, ReportSchema } from '../machine-schema.ts'

/** How often connected peers are noted as seen. */
const WATCH_MS = 5_000
const SAVE_MS = 10 * MINUTE_MS
/** A list waits this long for reports. Later ones are in the next list. */
const LIST_MS = 3_000
const LOOKUP_MS = 5_000
const MAX_ADVERTS = 1024
/** How long an answer counts while somebody looks at the list, and while nobody does. */
const FRESH_MS = { online: 2_000, offline: 2 * MINUTE_MS, unwatched: HOUR_MS }
/** A member that stays away for this long leaves the list. Friends and own machines stay. */
const MEMBER_KEPT_MS = 90 * DAY_MS

/** A machine that is still being asked no longer shows an answer of this age. */
const OVERDUE_MS = 20_000
const NO_REPORT: Report = { name: '', version: '', units: [], warnings: [] }

type Relation = MachineView['relation']

export interface MachinesOptions {
  known: KnownMachines
  isPrivate: boolean
  version: string
  people: Pick<PeopleNode, 'contacts' | 'owners' | 'friendWith'>
  members: Pick<MemberNames, 'all'>
  p2p: Pick<P2p, 'self' | 'peers' | 'lookup'>
  client: Pick<TransferClient, 'service'>
  ownReport: () => Promise<Report>
  now: () => number
}

export class Machines {
  readonly #options: MachinesOptions
  readonly #closing = new AbortController()
  readonly #requests: ReportRequests
  readonly #answers = new Map<PeerId, Answer & { atMono: number }>()
  readonly #asking = new Map<PeerId, Promise<void>>()
  #adverts: { atMono: number; found: Promise<Map<PeerId, ResourceAdvert>> } | undefined
  readonly #timers: NodeJS.Timeout[] = []

  constructor(options: MachinesOptions) {
    this.#options = options
    this.#requests = new ReportRequests(options.client, this.#closing.signal)
  }

  start(): void {
    this.#timers.push(
      setInterval(() => void this.#watch(), WATCH_MS).unref(),
      setInterval(() => void this.#save(), SAVE_MS).unref()
    )
  }

  async close(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer)
    this.#closing.abort()
    await this.#save()
  }

  /** This machine comes first. The others are sorted by relation and name. */
  async list(): Promise<MachineView[]> {
    const { p2p, ownReport, now } = this.#options
    await settleWithin(LIST_MS, this.#refresh())
    const connected = this.#connected()
    const others = [...this.#relations(connected)].map(([peer, relation]) =>
      this.#view(peer, relation, connected.has(peer))
    )
    const order: Relation[] = ['mine', 'friend', 'member']
    return [
      { peer: p2p.self, relation: 'self', isOnline: true, lastContactAt: now(), ...(await ownReport()) },
      ...others
        .filter(({ isTemporary, isOnline }) => isTemporary !== true || isOnline)
        .sort(
          (a, b) =>
            order.indexOf(a.relation) - order.indexOf(b.relation) ||
            a.name.localeCompare(b.name, 'en', { numeric: true })
        )
    ]
  }

  /** Removes a member from the list until it is seen again. @throws NodeError */
  async forget(peer: PeerId): Promise<void> {
    const connected = this.#connected()
    const relation = peer === this.#options.p2p.self ? 'self' : this.#relations(connected).get(peer)
    if (relation === undefined)
      throw new NodeError(NodeErrorCode.machineUnknown, `no machine has the peer ID ${peer}; see \`swarm machines\``)
    if (relation === 'self' || connected.has(peer))
      throw new NodeError(NodeErrorCode.machineKept, 'this machine is online; stop its node first, or ban it')
    if (relation !== 'member')
      throw new NodeError(
        NodeErrorCode.machineKept,
        "this machine is yours or a friend's; remove it with `swarm own remove`, `swarm friend remove` or `swarm token revoke`"
      )
    this.#options.known.forget(peer)
    this.#answers.delete(peer)
    await this.#options.known.save()
  }

  /** Asks every machine whose answer is not fresh. Adverts reveal members that this node is not connected to. */
  async #refresh(): Promise<void> {
    const { known, isPrivate, people, p2p } = this.#options
    const connected = this.#connected()
    const listed = [...this.#relations(connected).keys()]
    const present = listed.filter((peer) => connected.has(peer) || this.#answers.get(peer)?.isOnline === true)
    const stale = present.filter((peer) => !connected.has(peer) || this.#isOlder(peer, FRESH_MS.online))
    const asked = stale.map(async (peer) => await this.#ask(peer, true))

    const adverts = isPrivate ? await this.#findAdverts() : new Map<PeerId, ResourceAdvert>()
    const skipped = new Set([p2p.self, ...present, ...people.contacts.banned])
    const contactOf = (peer: PeerId): number => known.all.get(peer)?.lastContactAt ?? 0
    const absent = [...new Set([...listed, ...adverts.keys()])]
      .filter((peer) => !skipped.has(peer) && this.#isOlder(peer, FRESH_MS.offline))
      .sort((a, b) => contactOf(b) - contactOf(a))
    await Promise.all([...asked, ...absent.map(async (peer) => await this.#ask(peer, adverts.has(peer)))])
  }

  /** Without this, a machine that goes offline before anybody has looked would have no name and no last contact. */
  async #watch(): Promise<void> {
    const { known, now } = this.#options
    const connected = this.#connected()
    const relations = this.#relations(connected)
    const present = [...connected.keys()].filter((peer) => relations.has(peer))
    for (const peer of present) known.note(peer, now())
    for (const [peer, { report }] of known.all)
      if (!relations.has(peer) || (report?.isTemporary === true && !connected.has(peer))) known.forget(peer)
    for (const peer of this.#answers.keys()) if (!relations.has(peer)) this.#answers.delete(peer)
    const due = present.filter((peer) => this.#isOlder(peer, FRESH_MS.unwatched))
    if (due.length === 0) return
    const hasNewcomer = due.some((peer) => known.all.get(peer)?.report === undefined)
    await Promise.all(due.map(async (peer) => await this.#ask(peer, true)))
    if (hasNewcomer) await this.#save()
  }

  #isOlder(peer: PeerId, ms: number): boolean {
    return performance.now() - (this.#answers.get(peer)?.atMono ?? -Infinity) > ms
  }

  async #ask(peer: PeerId, isLikelyOnline: boolean): Promise<void> {
    const asking =
      this.#asking.get(peer) ?? this.#request(peer, isLikelyOnline).finally(() => this.#asking.delete(peer))
    this.#asking.set(peer, asking)
    await asking
  }

  async #request(peer: PeerId, isLikelyOnline: boolean): Promise<void> {
    const { known, now } = this.#options
    const { isOnline, report } = await this.#requests.ask(peer, isLikelyOnline)
    if (isOnline) known.note(peer, now(), report ?? (await this.#reportOfOldNode(peer)))
    this.#answers.set(peer, { isOnline, atMono: performance.now() })
  }

  /** Its advert, or else the version with which it identifies itself. */
  async #reportOfOldNode(peer: PeerId): Promise<Report> {
    const advert = (await this.#findAdverts()).get(peer)
    const advertised = advert && ReportSchema.safeParse(advertReport(advert)).data
    if (advertised !== undefined) return advertised
    const { name = '', version = '', units = [] } = this.#options.known.all.get(peer)?.report ?? {}
    const identified = /^swarm\/(\S+)/.exec(this.#connected().get(peer)?.agent ?? '')?.[1]?.slice(0, MAX_NAME_CHARS)
    return { name, version: identified ?? version, units, warnings: [], notOffered: 'no-advert' }
  }

  async #findAdverts(): Promise<Map<PeerId, ResourceAdvert>> {
    if (this.#adverts === undefined || performance.now() - this.#adverts.atMono > LOOKUP_MS) {
      const signal = AbortSignal.any([this.#closing.signal, AbortSignal.timeout(LOOKUP_MS)])
      const found = this.#options.p2p.lookup(NO_REQUIREMENTS, MAX_ADVERTS, signal).then(
        ({ candidates }) => new Map(candidates.map(({ peer, advert }) => [peer, advert.body])),
        () => new Map<PeerId, ResourceAdvert>()
      )
      this.#adverts = { atMono: performance.now(), found }
    }
    return await this.#adverts.found
  }

  #connected(): Map<PeerId, PeerView> {
    return new Map(this.#options.p2p.peers().flatMap((view) => (view.connected ? [[view.peer, view]] : [])))
  }

  /** The other machines that belong in the list. */
  #relations(connected: ReadonlyMap<PeerId, PeerView>): Map<PeerId, Relation> {
    const { known, isPrivate, people, p2p, now } = this.#options
    const { mine, friends, banned } = people.contacts
    const recent = [...known.all].flatMap(([peer, one]) => (now() - one.lastContactAt < MEMBER_KEPT_MS ? peer : []))
    const relations = new Map<PeerId, Relation>()
    if (isPrivate) for (const peer of [...recent, ...connected.keys()]) relations.set(peer, 'member')
    for (const peer of Object.keys(friends)) relations.set(peer, 'friend')
    for (const peer of [...mine, ...people.owners]) relations.set(peer, 'mine')
    for (const peer of [p2p.self, ...banned]) relations.delete(peer)
    return relations
  }

  #view(peer: PeerId, relation: Relation, isConnected: boolean): MachineView {
    const { known, people, members, version } = this.#options
    const { lastContactAt, report = NO_REPORT } = known.all.get(peer) ?? {}
    const answer = this.#answers.get(peer)
    // A connection outlasts a power cut for a while, so a failed request counts more.
    const isOnline = isConnected ? answer?.isOnline !== false : answer?.isOnline === true && !this.#asking.has(peer)
    const isOverdue = isOnline && this.#asking.has(peer) && this.#isOlder(peer, OVERDUE_MS)
    return {
      peer,
      relation,
      ...people.friendWith(peer),
      isOnline,
      ...given({ lastContactAt }),
      ...(isOnline && !isOverdue ? report : lastingPart(report)),
      ...(isOverdue && { notOffered: 'no-answer' }),
      name: report.name || (members.all.get(peer) ?? ''),
      warnings: isOlderVersion(report.version, version) ? [...report.warnings, 'outdated'] : report.warnings
    }
  }

  /** The list is worth no trouble if the disk is full. */
  async #save(): Promise<void> {
    await this.#options.known.save().catch(() => {})
  }
}

/** Compares the three numbers only, so `0.6.0-dev` is as new as `0.6.0`. */
export function isOlderVersion(version: string, other: string): boolean {
  const [own, theirs] = [version, other].map((text) => /^\d+\.\d+\.\d+/.exec(text)?.[0])
  return own !== undefined && theirs !== undefined && own.localeCompare(theirs, 'en', { numeric: true }) < 0
}
