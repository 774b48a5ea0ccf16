/** The list of machines: this node's own, its friends' and those of its private network. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import { omitUndefined } from '../../core/given.ts'
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../core/text/duration.ts'
import { settleWithin } from '../../core/waiting.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import type { P2p, PeerView } from '../../network/p2p/p2p.ts'
import type { MemberNames } from '../people/member-names.ts'
import { machinesNamed, severalMachinesText } from '../people/names.ts'
import type { PeopleNode } from '../people/people-node.ts'
import type { OwnTokens } from '../tokens/own-tokens.ts'
import { Adverts } from './adverts.ts'
import { requestMachineReport } from './ask.ts'
import { DialQueue } from './dial-queue.ts'
import type { ReceivedQueue } from './forecast.ts'
import { type KnownMachines, withoutLiveFields } from './known-machines.ts'
import { mergeQueues, type OwnJob } from './merge-queues.ts'
import { rowIdOf } from './queue-report.ts'
import { advertReport } from './report.ts'
import { type MachineView, type NetworkQueue, type Report, ReportSchema, type SentReport } from '../machine-schema.ts'
import { isOlderVersion } from '../../core/release.ts'
import { versionInAgent } from '../../network/p2p/peers/outdated.ts'

/** How often the last contact time of connected peers is updated. */
const WATCH_INTERVAL_MS = 5_000
const SAVE_INTERVAL_MS = 10 * MINUTE_MS
/** How long `list` waits for reports. Late ones appear in the next list. */
const LIST_TIMEOUT_MS = 3_000
/**
 * How long a response is cached. `online` and `offline` apply to such machines while the list is being viewed, and
 * `unwatched` applies while nobody views it. `incomplete` applies to a queue that lacks a job of this node.
 * `neverProvided` is short, because the usage report does not miss such a machine when it goes offline.
 */
const CACHE_TTL_MS = {
  incomplete: 250,
  online: 2_000,
  offline: 2 * MINUTE_MS,
  unwatched: HOUR_MS,
  neverProvided: MINUTE_MS
}
/** A network member or join-token machine is dropped from the list after being offline for this long. */
const RETENTION_MS = 90 * DAY_MS

/** While a request is pending, a response older than this is no longer shown as current. */
const OVERDUE_MS = 20_000
const NO_REPORT: Report = { name: '', version: '', units: [], warnings: [] }

type Relation = MachineView['relation']

export interface MachinesOptions {
  known: KnownMachines
  isPrivate: boolean
  /** In a managed network: whether a peer is neither a member nor a provider for this node. */
  isBystander: (peer: PeerId) => boolean
  /** Whether a peer is or was a member of the managed network. */
  wasMember: (peer: PeerId) => boolean
  version: string
  people: Pick<PeopleNode, 'contacts' | 'known' | 'owners' | 'friendWith'>
  ownTokens: Pick<OwnTokens, 'machines' | 'find'>
  members: Pick<MemberNames, 'all'>
  p2p: Pick<P2p, 'self' | 'peers' | 'lookup'>
  client: Pick<TransferClient, 'service'>
  ownReport: () => Promise<SentReport>
  ownJobs: () => OwnJob[]
  now: () => number
}

export class Machines {
  readonly adverts: Adverts
  readonly #options: MachinesOptions
  readonly #closing = new AbortController()
  /** Dialing an offline machine takes until the timeout, so machines that are probably online have their own queue. */
  readonly #dials = { likely: new DialQueue(16), unlikely: new DialQueue(4) }
  readonly #responses = new Map<PeerId, { isOnline: boolean; atMono: number }>()
  readonly #queues = new Map<PeerId, ReceivedQueue>()
  readonly #inFlight = new Map<PeerId, Promise<void>>()
  readonly #timers: NodeJS.Timeout[] = []

  constructor(options: MachinesOptions) {
    this.#options = options
    this.adverts = new Adverts(options.p2p, this.#closing.signal)
  }

  start(): void {
    this.#timers.push(
      setInterval(() => void this.#watch(), WATCH_INTERVAL_MS).unref(),
      setInterval(() => void this.#save(), SAVE_INTERVAL_MS).unref()
    )
  }

  async close(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer)
    this.#closing.abort()
    await this.#save()
  }

  /** This machine comes first. The others are sorted by relation and name. */
  async list(waitMs = LIST_TIMEOUT_MS, ttlMs = CACHE_TTL_MS.online): Promise<MachineView[]> {
    const { p2p, ownReport, now } = this.#options
    await settleWithin(waitMs, this.#refresh(ttlMs))
    const connected = this.#connected()
    const { attested = {}, members = {} } = this.#options.people.contacts
    const others = [...this.#relations(connected)].map(([peer, relation]) => ({
      ...this.#view(peer, relation, connected.has(peer)),
      ...omitUndefined({ attestedImage: attested[peer], member: members[peer] })
    }))
    const order: Relation[] = ['mine', 'friend', 'member']
    const report = this.#takeQueue(p2p.self, await ownReport())
    const self = { peer: p2p.self, relation: 'self' as const, isOnline: true, lastContactAt: now() }
    return [
      { ...self, ...omitUndefined({ member: members[p2p.self] }), ...report },
      ...others.sort(
        (a, b) =>
          order.indexOf(a.relation) - order.indexOf(b.relation) || a.name.localeCompare(b.name, 'en', { numeric: true })
      )
    ]
  }

  /** @param text a machine's name or peer ID, or the name of a person with one machine @throws NodeError */
  async find(text: string): Promise<MachineView> {
    const machines = machinesNamed(text, await this.list(), this.#options.people.known)
    const [machine] = machines
    if (machine === undefined)
      throw new NodeError(NodeErrorCode.machineUnknown, `no machine is named ${text}; \`swarm machines\` lists them`)
    if (machines.length > 1) throw new NodeError(NodeErrorCode.machineUnknown, severalMachinesText(text, machines))
    return machine
  }

  /** What a machine called itself at the last contact. Empty if unknown. */
  nameOf(peer: PeerId): string {
    const { known, members } = this.#options
    return known.all.get(peer)?.report?.name || (members.all.get(peer) ?? '')
  }

  /** What a machine said at the last contact. False if unknown. */
  hasNeverProvided(peer: PeerId): boolean {
    return this.#options.known.all.get(peer)?.report?.hasNeverProvided === true
  }

  get claimedNames(): Array<[PeerId, string]> {
    const { known, isBystander } = this.#options
    return [...known.all.keys()].filter((peer) => !isBystander(peer)).map((peer) => [peer, this.nameOf(peer)])
  }

  /** The running and waiting jobs of the listed machines. */
  async queue(): Promise<NetworkQueue> {
    const reported = new Set([...this.#queues.values()].flatMap(({ jobs }) => jobs.map(({ id }) => id)))
    const lacksOwnJob = this.#options.ownJobs().some(({ job, isWaiting }) => isWaiting && !reported.has(rowIdOf(job)))
    const machines = await this.list(LIST_TIMEOUT_MS, lacksOwnJob ? CACHE_TTL_MS.incomplete : CACHE_TTL_MS.online)
    // A laptop that is slow to answer has not become a provider.
    const providers = machines.filter(
      ({ peer, notOffered }) =>
        notOffered !== 'no-answer' || this.#options.known.all.get(peer)?.report?.notOffered !== 'disabled'
    )
    return mergeQueues(providers, [...this.#queues.values()], this.#options.ownJobs(), this.#options.now())
  }

  /** Removes a network member or join-token machine from the list until it is seen again. @throws NodeError */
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
    this.#responses.delete(peer)
    await this.#options.known.save()
  }

  /**
   * Queries every machine whose cached response is stale. In a private network, providers' adverts reveal network
   * members that this node is not connected to.
   */
  async #refresh(ttlMs: number): Promise<void> {
    const { known, isPrivate, people, p2p } = this.#options
    const connected = this.#connected()
    const listed = [...this.#relations(connected).keys()]
    const stale = listed.filter((peer) => connected.has(peer) && this.#isStale(peer, ttlMs))
    const disconnected = listed.filter((peer) => !connected.has(peer) && this.#responses.get(peer)?.isOnline === true)
    // Without a connection, a machine counts as offline until it responds again.
    for (const peer of disconnected) this.#responses.delete(peer)
    const requests = [
      ...stale.map(async (peer) => await this.#requestOnce(peer)),
      ...disconnected.map(async (peer) => await this.#dial(peer, true))
    ]

    const adverts = isPrivate ? await this.adverts.find() : undefined
    const skipped = new Set([p2p.self, ...connected.keys(), ...disconnected, ...people.contacts.banned])
    const lastContactOf = (peer: PeerId): number => known.all.get(peer)?.lastContactAt ?? 0
    const dialed = [...new Set([...listed, ...(adverts?.keys() ?? [])])]
      .filter((peer) => !skipped.has(peer))
      .sort((a, b) => lastContactOf(b) - lastContactOf(a))
      .map(async (peer) => await this.#dial(peer, adverts?.has(peer) === true))
    await Promise.all([...requests, ...dialed])
  }

  async #dial(peer: PeerId, isLikelyOnline: boolean): Promise<void> {
    const isDue = (): boolean => this.#isStale(peer, CACHE_TTL_MS.offline)
    if (!isDue()) return
    const queue = isLikelyOnline ? this.#dials.likely : this.#dials.unlikely
    await queue.run(peer, async () => (isDue() ? await this.#requestOnce(peer) : undefined))
  }

  /**
   * Polls connected machines in the background. Otherwise one that goes offline before the list is viewed would have no
   * name or last contact time.
   */
  async #watch(): Promise<void> {
    const { known, wasMember } = this.#options
    const connected = this.#connected()
    const relations = this.#relations(connected)
    const present = [...connected.keys()].filter((peer) => relations.has(peer))
    for (const peer of present) this.#recordContact(peer)
    // The usage report needs the last report of a removed member's machine.
    for (const peer of known.all.keys()) if (!relations.has(peer) && !wasMember(peer)) known.forget(peer)
    for (const peer of this.#responses.keys()) if (!relations.has(peer)) this.#responses.delete(peer)
    for (const peer of this.#queues.keys()) if (!relations.has(peer)) this.#queues.delete(peer)
    const due = present.filter((peer) =>
      this.#isStale(peer, this.hasNeverProvided(peer) ? CACHE_TTL_MS.neverProvided : CACHE_TTL_MS.unwatched)
    )
    if (due.length === 0) return
    const hasNewcomer = due.some((peer) => known.all.get(peer)?.report === undefined)
    await Promise.all(due.map(async (peer) => await this.#requestOnce(peer)))
    if (hasNewcomer) await this.#save()
  }

  #isStale(peer: PeerId, ms: number): boolean {
    return performance.now() - (this.#responses.get(peer)?.atMono ?? -Infinity) > ms
  }

  async #requestOnce(peer: PeerId): Promise<void> {
    const pending = this.#inFlight.get(peer) ?? this.#request(peer).finally(() => this.#inFlight.delete(peer))
    this.#inFlight.set(peer, pending)
    await pending
  }

  async #request(peer: PeerId): Promise<void> {
    const response = await requestMachineReport(this.#options.client, peer, this.#closing.signal)
    this.#queues.delete(peer)
    const receivedReport = typeof response === 'string' ? undefined : this.#takeQueue(peer, response)
    const report = response === 'none' ? await this.#reportFromAdvert(peer) : receivedReport
    if (response !== 'offline') this.#recordContact(peer, report)
    this.#responses.set(peer, { isOnline: response !== 'offline', atMono: performance.now() })
  }

  /** Keeps the queue in memory only, and returns the rest of the report. */
  #takeQueue(peer: PeerId, { queue, ...report }: SentReport): Report {
    if (queue !== undefined) this.#queues.set(peer, { ...queue, peer, at: this.#options.now() })
    return report
  }

  #recordContact(peer: PeerId, report?: Report): void {
    const { known, ownTokens, now } = this.#options
    const token = ownTokens.machines.find((machine) => machine.peer === peer)?.token
    known.note(peer, { lastContactAt: now(), ...omitUndefined({ token, report }) })
  }

  /**
   * Builds a report from the machine's advert. Without an advert, it uses the version in the peer's agent string.
   * Returns undefined if the lookup failed.
   */
  async #reportFromAdvert(peer: PeerId): Promise<Report | undefined> {
    const adverts = await this.adverts.find()
    if (adverts === undefined) return undefined
    const advert = adverts.get(peer)
    const advertised = advert && ReportSchema.safeParse(advertReport(advert)).data
    if (advertised !== undefined) return advertised
    const { name, version, units } = this.#options.known.all.get(peer)?.report ?? NO_REPORT
    const agentVersion = versionInAgent(this.#connected().get(peer)?.agent)
    return { name, version: agentVersion ?? version, units, warnings: [], notOffered: 'no-advert', isFromAdvert: true }
  }

  #connected(): Map<PeerId, PeerView> {
    return new Map(this.#options.p2p.peers().flatMap((view) => (view.connected ? [[view.peer, view]] : [])))
  }

  /** The machines that the owner has added, and those that currently hold a join token. */
  #contacts(): Map<PeerId, Relation> {
    const { contacts, owners } = this.#options.people
    const relations = new Map<PeerId, Relation>()
    for (const peer of Object.keys(contacts.friends)) relations.set(peer, 'friend')
    for (const peer of [...contacts.mine, ...owners]) relations.set(peer, 'mine')
    return relations
  }

  /** The other machines that belong in the list. */
  #relations(connected: ReadonlyMap<PeerId, PeerView>): Map<PeerId, Relation> {
    const { known, isPrivate, isBystander, people, ownTokens, p2p, now } = this.#options
    const relations = new Map<PeerId, Relation>()
    if (isPrivate) for (const peer of connected.keys()) relations.set(peer, 'member')
    for (const [peer, { lastContactAt, report, token = '' }] of known.all) {
      if (report?.isTemporary === true || now() - lastContactAt > RETENTION_MS) continue
      // A join token's own machine list drops machines soon after they go offline. So find the token by the name that
      // was stored with the machine.
      const joinedWith = ownTokens.find(token)
      // An attested machine gets a new peer ID at each boot, so this peer ID will never be seen again.
      if (joinedWith?.attested === true) continue
      if (joinedWith !== undefined) relations.set(peer, joinedWith.mine ? 'mine' : 'friend')
      else if (isPrivate) relations.set(peer, 'member')
    }
    for (const peer of relations.keys()) if (isBystander(peer)) relations.delete(peer)
    for (const [peer, relation] of this.#contacts()) relations.set(peer, relation)
    for (const peer of [p2p.self, ...people.contacts.banned]) relations.delete(peer)
    return relations
  }

  #view(peer: PeerId, relation: Relation, isConnected: boolean): MachineView {
    const { known, people, members, version } = this.#options
    const { lastContactAt, token, report = NO_REPORT } = known.all.get(peer) ?? {}
    const response = this.#responses.get(peer)
    // A connection appears open for a while after a power cut, so a failed request takes precedence.
    const isOnline = isConnected ? response?.isOnline !== false : response?.isOnline === true
    const isOverdue =
      isOnline && (report === NO_REPORT || (this.#inFlight.has(peer) && this.#isStale(peer, OVERDUE_MS)))
    return {
      peer,
      relation,
      ...(token !== undefined && relation !== 'member' && { friend: `you (${token})` }),
      ...people.friendWith(peer),
      isOnline,
      ...omitUndefined({ lastContactAt }),
      ...(isOnline && !isOverdue ? report : withoutLiveFields(report)),
      ...(isOverdue && { notOffered: 'no-answer' }),
      name: report.name || (members.all.get(peer) ?? ''),
      warnings: isOlderVersion(report.version, version) ? [...report.warnings, 'outdated'] : report.warnings
    }
  }

  /** Ignores write errors such as a full disk: the list is not important enough to report them. */
  async #save(): Promise<void> {
    await this.#options.known.save().catch(() => {})
  }
}
