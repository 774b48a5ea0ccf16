/** The list of machines: this node's own, its friends' and those of its private network. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import { given } from '../../core/given.ts'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../core/text/duration.ts'
import { settleWithin } from '../../core/waiting.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import type { P2p, PeerView } from '../../network/p2p/p2p.ts'
import type { MemberNames } from '../people/member-names.ts'
import type { PeopleNode } from '../people/people-node.ts'
import type { OwnTokens } from '../tokens/own-tokens.ts'
import { Adverts } from './adverts.ts'
import { askForReport } from './ask.ts'
import { DialQueue } from './dial-queue.ts'
import { type KnownMachines, lastingPart } from './known-machines.ts'
import { advertReport } from './report.ts'
import { type MachineView, MAX_NAME_CHARS, type Report, ReportSchema } from '../machine-schema.ts'

/** How often connected peers are noted as seen. */
const WATCH_MS = 5_000
const SAVE_MS = 10 * MINUTE_MS
/** A list waits this long for reports. Later ones are in the next list. */
const LIST_MS = 3_000
/** How long an answer counts while somebody looks at the list, and while nobody does. */
const FRESH_MS = { online: 2_000, offline: 2 * MINUTE_MS, unwatched: HOUR_MS }
/** A member or a token's machine that stays away for this long leaves the list. */
const KEPT_MS = 90 * DAY_MS

/** A machine that is still being asked no longer shows an answer of this age. */
const OVERDUE_MS = 20_000
const NO_REPORT: Report = { name: '', version: '', units: [], warnings: [] }

type Relation = MachineView['relation']

export interface MachinesOptions {
  known: KnownMachines
  isPrivate: boolean
  version: string
  people: Pick<PeopleNode, 'contacts' | 'owners' | 'friendWith'>
  ownTokens: Pick<OwnTokens, 'machines' | 'find'>
  members: Pick<MemberNames, 'all'>
  p2p: Pick<P2p, 'self' | 'peers' | 'lookup'>
  client: Pick<TransferClient, 'service'>
  ownReport: () => Promise<Report>
  now: () => number
}

export class Machines {
  readonly #options: MachinesOptions
  readonly #closing = new AbortController()
  /** A dial to an offline machine lasts until its timeout, so those that are probably online do not wait for it. */
  readonly #dials = { likely: new DialQueue(16), unlikely: new DialQueue(4) }
  readonly #answers = new Map<PeerId, { isOnline: boolean; atMono: number }>()
  readonly #asking = new Map<PeerId, Promise<void>>()
  readonly #adverts: Adverts
  readonly #timers: NodeJS.Timeout[] = []

  constructor(options: MachinesOptions) {
    this.#options = options
    this.#adverts = new Adverts(options.p2p, this.#closing.signal)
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
    const { attested = {} } = this.#options.people.contacts
    const others = [...this.#relations(connected)].map(([peer, relation]) => ({
      ...this.#view(peer, relation, connected.has(peer)),
      ...given({ attestedImage: attested[peer] })
    }))
    const order: Relation[] = ['mine', 'friend', 'member']
    return [
      { peer: p2p.self, relation: 'self', isOnline: true, lastContactAt: now(), ...(await ownReport()) },
      ...others.sort(
        (a, b) =>
          order.indexOf(a.relation) - order.indexOf(b.relation) || a.name.localeCompare(b.name, 'en', { numeric: true })
      )
    ]
  }

  /** Removes a member or a token's machine from the list until it is seen again. @throws NodeError */
  async forget(peer: PeerId): Promise<void> {
    const connected = this.#connected()
    const relation = peer === this.#options.p2p.self ? 'self' : this.#relations(connected).get(peer)
    if (relation === undefined)
      throw new NodeError(NodeErrorCode.machineUnknown, `no machine has the peer ID ${peer}; see \`swarm machines\``)
    if (relation === 'self' || connected.has(peer))
      throw new NodeError(NodeErrorCode.machineKept, 'this machine is online; stop its node first, or ban it')
    if (this.#contacts().has(peer))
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
    const stale = listed.filter((peer) => connected.has(peer) && this.#isOlder(peer, FRESH_MS.online))
    const gone = listed.filter((peer) => !connected.has(peer) && this.#answers.get(peer)?.isOnline === true)
    // Without a connection, a machine counts as offline until it answers again.
    for (const peer of gone) this.#answers.delete(peer)
    const asked = [
      ...stale.map(async (peer) => await this.#ask(peer)),
      ...gone.map(async (peer) => await this.#dial(peer, true))
    ]

    const adverts = isPrivate ? await this.#adverts.find() : undefined
    const skipped = new Set([p2p.self, ...connected.keys(), ...gone, ...people.contacts.banned])
    const contactOf = (peer: PeerId): number => known.all.get(peer)?.lastContactAt ?? 0
    const dialed = [...new Set([...listed, ...(adverts?.keys() ?? [])])]
      .filter((peer) => !skipped.has(peer))
      .sort((a, b) => contactOf(b) - contactOf(a))
      .map(async (peer) => await this.#dial(peer, adverts?.has(peer) === true))
    await Promise.all([...asked, ...dialed])
  }

  async #dial(peer: PeerId, isLikelyOnline: boolean): Promise<void> {
    const isDue = (): boolean => this.#isOlder(peer, FRESH_MS.offline)
    if (!isDue()) return
    const queue = isLikelyOnline ? this.#dials.likely : this.#dials.unlikely
    await queue.run(peer, async () => (isDue() ? await this.#ask(peer) : undefined))
  }

  /** Without this, a machine that goes offline before anybody has looked would have no name and no last contact. */
  async #watch(): Promise<void> {
    const { known } = this.#options
    const connected = this.#connected()
    const relations = this.#relations(connected)
    const present = [...connected.keys()].filter((peer) => relations.has(peer))
    for (const peer of present) this.#note(peer)
    for (const peer of known.all.keys()) if (!relations.has(peer)) known.forget(peer)
    for (const peer of this.#answers.keys()) if (!relations.has(peer)) this.#answers.delete(peer)
    const due = present.filter((peer) => this.#isOlder(peer, FRESH_MS.unwatched))
    if (due.length === 0) return
    const hasNewcomer = due.some((peer) => known.all.get(peer)?.report === undefined)
    await Promise.all(due.map(async (peer) => await this.#ask(peer)))
    if (hasNewcomer) await this.#save()
  }

  #isOlder(peer: PeerId, ms: number): boolean {
    return performance.now() - (this.#answers.get(peer)?.atMono ?? -Infinity) > ms
  }

  async #ask(peer: PeerId): Promise<void> {
    const asking = this.#asking.get(peer) ?? this.#request(peer).finally(() => this.#asking.delete(peer))
    this.#asking.set(peer, asking)
    await asking
  }

  async #request(peer: PeerId): Promise<void> {
    const answer = await askForReport(this.#options.client, peer, this.#closing.signal)
    const sent = typeof answer === 'string' ? undefined : answer
    const report = answer === 'none' ? await this.#reportFromAdvert(peer) : sent
    if (answer !== 'offline') this.#note(peer, report)
    this.#answers.set(peer, { isOnline: answer !== 'offline', atMono: performance.now() })
  }

  #note(peer: PeerId, report?: Report): void {
    const { known, ownTokens, now } = this.#options
    const token = ownTokens.machines.find((machine) => machine.peer === peer)?.token
    known.note(peer, { lastContactAt: now(), ...given({ token, report }) })
  }

  /** Without an advert, there is still the version with which it identifies itself. Undefined if the lookup has failed. */
  async #reportFromAdvert(peer: PeerId): Promise<Report | undefined> {
    const adverts = await this.#adverts.find()
    if (adverts === undefined) return undefined
    const advert = adverts.get(peer)
    const advertised = advert && ReportSchema.safeParse(advertReport(advert)).data
    if (advertised !== undefined) return advertised
    const { name, version, units } = this.#options.known.all.get(peer)?.report ?? NO_REPORT
    const identified = /^swarm\/(\S+)/.exec(this.#connected().get(peer)?.agent ?? '')?.[1]?.slice(0, MAX_NAME_CHARS)
    return { name, version: identified ?? version, units, warnings: [], notOffered: 'no-advert', isFromAdvert: true }
  }

  #connected(): Map<PeerId, PeerView> {
    return new Map(this.#options.p2p.peers().flatMap((view) => (view.connected ? [[view.peer, view]] : [])))
  }

  /** The machines that the owner has chosen, and those that hold a token now. */
  #contacts(): Map<PeerId, Relation> {
    const { contacts, owners } = this.#options.people
    const relations = new Map<PeerId, Relation>()
    for (const peer of Object.keys(contacts.friends)) relations.set(peer, 'friend')
    for (const peer of [...contacts.mine, ...owners]) relations.set(peer, 'mine')
    return relations
  }

  /** The other machines that belong in the list. */
  #relations(connected: ReadonlyMap<PeerId, PeerView>): Map<PeerId, Relation> {
    const { known, isPrivate, people, ownTokens, p2p, now } = this.#options
    const relations = new Map<PeerId, Relation>()
    if (isPrivate) for (const peer of connected.keys()) relations.set(peer, 'member')
    for (const [peer, { lastContactAt, report, token = '' }] of known.all) {
      if (report?.isTemporary === true || now() - lastContactAt > KEPT_MS) continue
      // A token drops its machines soon after they have gone offline.
      const joinedWith = ownTokens.find(token)
      // An attested machine has a new peer ID after each boot, so this one never returns.
      if (joinedWith?.attested === true) continue
      if (joinedWith !== undefined) relations.set(peer, joinedWith.mine ? 'mine' : 'friend')
      else if (isPrivate) relations.set(peer, 'member')
    }
    for (const [peer, relation] of this.#contacts()) relations.set(peer, relation)
    for (const peer of [p2p.self, ...people.contacts.banned]) relations.delete(peer)
    return relations
  }

  #view(peer: PeerId, relation: Relation, isConnected: boolean): MachineView {
    const { known, people, members, version } = this.#options
    const { lastContactAt, token, report = NO_REPORT } = known.all.get(peer) ?? {}
    const answer = this.#answers.get(peer)
    // A connection outlasts a power cut for a while, so a failed request counts more.
    const isOnline = isConnected ? answer?.isOnline !== false : answer?.isOnline === true
    const isOverdue = isOnline && (report === NO_REPORT || (this.#asking.has(peer) && this.#isOlder(peer, OVERDUE_MS)))
    return {
      peer,
      relation,
      ...(token !== undefined && relation !== 'member' && { friend: `you (${token})` }),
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
function isOlderVersion(version: string, other: string): boolean {
  const [own, theirs] = [version, other].map((text) => /^\d+\.\d+\.\d+/.exec(text)?.[0])
  return own !== undefined && theirs !== undefined && own.localeCompare(theirs, 'en', { numeric: true }) < 0
}
