/**
 * The provider role of a running node: controls whether and how this machine is offered for jobs, including pausing,
 * draining and shutdown.
 */
import { join, sep } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { hasAbility } from '../../machine/privileged/abilities.ts'
import { subscriptionTopics } from '../../../protocol/advert/keys.ts'
import { advertAudience } from '../../../protocol/provider/bidding/advert.ts'
import { isLive, LeasePhase } from '../../../protocol/provider/lease-phases.ts'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import { Egress, EndCause, ReasonCode } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { omitUndefined } from '../../core/given.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import type { MissedJobs } from '../hosted/passed-by.ts'
import type {
  ContactedView,
  EndedJob,
  HostedView,
  JobsToEnd,
  LeaseView,
  Provider,
  ProviderPatch,
  ProviderView
} from '../node.ts'
import { withLimits } from '../members/limits.ts'
import { savedOffer } from '../saved-offer.ts'
import { EVERYBODY, servesFriends, withSelf } from '../../core/offering/allowed.ts'
import { needsConfinement, type StrangersRefused, strangersRefused } from '../../core/offering/confinement.ts'
import { isRoot } from '../../machine/privileged/host/user.ts'
import { isConfined } from '../../machine/privileged/monitor/confined.ts'
import { defaultName } from '../members/machine-name.ts'
import { lifetimeOf } from '../../core/offering/lifetime.ts'
import { OfferTimes } from '../../core/offering/times.ts'
import type { UsageMeter } from '../../core/usage/view.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import type { NodeParts } from './parts.ts'
import { cacheSpaceMib, type HostingChange } from './host/settings.ts'
import { queueViews } from '../hosted/queue-view.ts'
import { leaseViews } from './views.ts'
import { type NotOfferedReason, whyNotOffered } from './why-not-offered.ts'
import { isOwnerOnly } from '../../core/state/recoveries.ts'
import { withDeputies } from '../projects/deputy-access.ts'
import { narrowAudience, sandboxAudience } from '../../core/offering/sandbox.ts'
import { replicasDir } from '../../core/config/paths.ts'
import { checkChargeable } from '../hosted/charging.ts'
import { findHostedJob, type HostedJob } from '../hosted/named-job.ts'
import { queuedAttempts } from '../../../protocol/provider/reclaim/refuse.ts'
import { type Reclaimed, reclaimFor } from '../hosted/reclaim.ts'

const WINDOWS_TTL_MS = 86_400_000

/** Caps the advertised relay count. More make no difference, and the count would change with each connection. */
const MAX_ADVERTISED_RELAYS = 3

/** Free disk space is advertised again when it has changed by this fraction. */
const DISK_CHANGE_FRACTION = 0.1

/** Reserved at the end of a shutdown for the last messages and the journal. */
const CLOSE_RESERVE_MS = 4000

/** Holds the provider's settings, and passes them to the state machine and the network whenever they change. */
export class ProviderSide implements Provider {
  /** During a time-limited shutdown, the monotonic time until which peers may still download from this node. */
  handoverEndsMono: number | undefined
  #parts: NodeParts
  #settings: ProviderSettings
  #times: OfferTimes
  #draining = false
  /** The end of the current or latest `--hours` window, plus overtime. Undefined once it has passed. */
  #leasesEndAt: number | undefined
  #appliedAt = Infinity
  #deadline: { at: number; timer: NodeJS.Timeout } | undefined

  #isTrafficUsedUp = false
  /** Whether the node serves only its owner, who has yet to confirm its recovery from a damaged file. */
  #isOwnerOnly = false
  /** Whether the owner wants this machine to be offered. */
  #isOfferEnabled: boolean
  #hasChosenName: boolean
  #hasOwnMaxTerm: boolean

  constructor(parts: NodeParts) {
    this.#parts = parts
    const { dataDir, hours, overtime: overtimeMs, offer } = parts.config
    this.#isOfferEnabled = offer
    this.#hasChosenName = parts.hasChosenName
    this.#hasOwnMaxTerm = parts.hasOwnMaxTerm
    const { jobsEndAt: lastAt, exitsAt } = lifetimeOf(parts.config) ?? {}
    this.#times = new OfferTimes({ file: join(dataDir, 'pause.json'), hours, overtimeMs, lastAt })
    this.#settings = { ...parts.settings, offering: false }
    this.#apply({ ...parts.settings, ...omitUndefined({ exitsAt }) })
  }

  view(): ProviderView {
    const { state } = this.#parts.interpreter
    const { reason, code, closed } = this.#whyNotOffered(this.#settings)
    const { imageSpace, host } = this.#parts.hosting
    const notOffered = reason === '' ? undefined : reason
    const hours = this.#times.hours === '' ? undefined : this.#times.hours
    const applied = state.provider.live.settings
    const leases = leaseViews(state)
    const queue = queueViews(state.provider, this.#parts.self, this.#parts.clock)
    const parties = leases.length + queue.length === 0 ? undefined : this.#parts.people.parties
    const describeRequester = (requester: string): Pick<LeaseView, 'friend' | 'knownAs' | 'isOwn'> => ({
      ...this.#parts.people.friendWith(requester),
      ...parties?.knownAs(requester),
      ...(requester === this.#parts.self && { isOwn: true as const })
    })
    return {
      settings: this.#settings,
      leases: leases.map((lease) => ({
        ...lease,
        ...describeRequester(lease.requester),
        ...this.#usageOf(lease),
        ...(this.#isOwnService(lease) && { isOwnService: true as const })
      })),
      draining: this.#draining,
      dataHosts: this.#parts.config.dataHosts,
      ...omitUndefined({
        queue:
          queue.length === 0 ? undefined : queue.map((entry) => ({ ...entry, ...describeRequester(entry.requester) })),
        endIdleMs: this.#parts.config.endIdleMs,
        networkMaxTermMs: applied?.limits?.ownersMaxTermMs === undefined ? undefined : applied.maxTermMs,
        drainsUntilAt: this.#deadline?.at,
        imageSpace,
        isolation: this.#isolation,
        pool: this.#parts.poolRole?.about.pool,
        unavailable: host.rejected?.length === 0 ? undefined : host.rejected,
        notOffered,
        notOfferedCode: code,
        closed,
        hours,
        strangersRefused: this.#strangersRefused,
        isOwnerOnly: this.#isOwnerOnly || undefined
      })
    }
  }

  get #isolation(): ProviderView['isolation'] {
    return this.#parts.poolRole?.isolation ?? this.#parts.hosting.host.isolation
  }

  get #strangersRefused(): StrangersRefused | undefined {
    const { config, closedNetwork, confinementProblem, poolRole } = this.#parts
    const { allow } = this.#settings
    const sandbox = this.#isolation?.sandbox
    if (sandbox === undefined || !allow.includes(EVERYBODY)) return undefined
    const isExposed = needsConfinement({
      confine: config.confine,
      offer: this.#isOfferEnabled,
      sandbox,
      allow,
      hasRoot: isRoot() && !isConfined(),
      isPrivate: closedNetwork !== undefined
    })
    return isExposed ? strangersRefused(confinementProblem) : poolRole?.strangersRefused
  }

  #isOwnService({ job, requester }: LeaseView): boolean {
    const { self, files, config } = this.#parts
    return requester === self && files.get(job)?.output.startsWith(replicasDir(config.dataDir) + sep) === true
  }

  #usageOf({ job, attempt }: LeaseView): Pick<LeaseView, 'usage'> {
    const usage = this.#parts.hosting.work.lease(job, attempt)?.usage.feed.view()
    return usage?.some(({ series }) => series !== undefined && series.startAt > 0) === true ? { usage } : {}
  }

  /** Changes settings. Enabling offering probes the host again if it could not run jobs before. */
  async set(patch: ProviderPatch): Promise<ProviderView> {
    const { offering, hours, dataHosts: _, deputies: __, deputyPorts: ___, endIdleMs, ...settings } = patch
    const { stopping, config, self, people } = this.#parts
    stopping.signal.throwIfAborted()
    checkChargeable(config, settings)
    people.checkAllowed(settings.allow?.filter((entry) => !this.#settings.allow.includes(entry)) ?? [])
    if (offering !== undefined) this.#isOfferEnabled = offering
    if (settings.maxTermMs !== undefined) this.#hasOwnMaxTerm = true
    if (hours !== undefined) this.#times.setHours(hours)
    // Update the config too, so that components that start later see the same values as after a restart.
    Object.assign(config, omitUndefined(savedOffer(patch)))
    if (patch.name !== undefined) this.#hasChosenName = patch.name !== ''
    if (endIdleMs === 0) config.endIdleMs = undefined
    if (settings.allow !== undefined) settings.allow = withSelf(settings.allow, self)
    if (offering === true) {
      this.#stopDraining()
      this.#times.resume()
      await this.#probeAgain()
    }
    // A new price never inherits the currency of the old one.
    const { currency: _currency, ...withoutCurrency } = this.#settings
    this.#apply({ ...(settings.priceMicroPerGpuHour === undefined ? this.#settings : withoutCurrency), ...settings })
    if (settings.images !== undefined) this.#parts.images.allow(settings.images)
    if (settings.attach === false) await this.#closeAttachments()
    if (settings.powerLimit !== undefined) await this.#limitPower(settings.powerLimit)
    if (offering === true) await this.#testGpus()
    return this.view()
  }

  async #limitPower(setting: string): Promise<void> {
    const { hosting } = this.#parts
    await hosting.limitPower(setting)
    this.refreshHosting(await hosting.dynamicSettings())
  }

  /** Disabling attach also disconnects the open sessions. */
  async #closeAttachments(): Promise<void> {
    const { interpreter, server } = this.#parts
    // Once the setting is persisted, no new session is accepted.
    await interpreter.written()
    server.closeAttachments()
  }

  /** Like a drain, except that a pause can expire and survives a restart. */
  pause({ forMs, now = false }: { forMs?: number; now?: boolean } = {}): ProviderView {
    this.#parts.stopping.signal.throwIfAborted()
    const nowAt = this.#parts.clock.wallMs()
    // Ending the jobs during a pause must not extend the pause.
    const keepsPause = now && forMs === undefined && this.#times.closed(nowAt)?.by === 'pause'
    try {
      if (!keepsPause) this.#times.pause(forMs === undefined ? undefined : nowAt + forMs)
    } finally {
      this.#apply(this.#settings)
      if (now) this.#endLeases({ reasonCode: ReasonCode.paused })
    }
    return this.view()
  }

  resume(): ProviderView {
    this.#parts.stopping.signal.throwIfAborted()
    this.#stopDraining()
    this.#times.resume()
    this.#apply(this.#settings)
    return this.view()
  }

  /** Probes the host again if it should be offered but cannot run jobs, for example because a driver was missing. */
  async retry(): Promise<void> {
    if (!this.#isOfferEnabled || this.#settings.runtimeMissing === '') return
    await this.#probeAgain()
    this.#apply(this.#settings)
  }

  /** Advertises internet egress only while the host's firewall and routes allow it. */
  async checkEgress(): Promise<void> {
    const { hosting, stopping } = this.#parts
    const { host } = hosting
    if (host.missing.length > 0 || host.isolation?.hasOwnNetwork === false || !hasAbility(host.privileged, 'egress'))
      return
    const missing = await host.privileged.egressMissing()
    if (missing === undefined) delete host.egressMissing
    else host.egressMissing = missing
    const egress = missing === undefined ? Egress.internet : Egress.none
    if (egress !== this.#settings.egress && !stopping.signal.aborted) this.#apply({ ...this.#settings, egress })
  }

  /** Retests the GPUs that have failed, so that the owner sees whether a repair has helped. */
  async #testGpus(): Promise<void> {
    const { hosting } = this.#parts
    if ((this.#settings.withheld ?? []).length === 0) return
    await hosting.testGpus()
    this.refreshHosting(await hosting.dynamicSettings())
  }

  async #probeAgain(): Promise<void> {
    if (this.#settings.runtimeMissing === '') return
    const { hosting } = this.#parts
    await hosting.retry()
    const hostSettings = await hosting.settings()
    this.#settings = { ...this.#settings, ...hostSettings }
  }

  #whyNotOffered(settings: ProviderSettings): NotOfferedReason {
    const owner = { wanted: this.#isOfferEnabled, isDraining: this.#draining, times: this.#times }
    return whyNotOffered(settings, owner, this.#parts)
  }

  /**
   * Derives the effective settings, including whether the machine is offered, and sends them to the state machine and
   * the network.
   */
  #apply(baseSettings: ProviderSettings, reasonOverride?: NotOfferedReason): void {
    const { interpreter, p2p, bulk, people, maintainers, hosting, poolRole } = this.#parts
    const settings = poolRole?.settings(baseSettings) ?? baseSettings
    const { reason, isPlanned, closed } = reasonOverride ?? this.#whyNotOffered(settings)
    const dataMib = cacheSpaceMib(settings.diskMib, bulk.cache.forJobs)
    const { imageSpace } = hosting
    const friends = [...new Set([...people.owners, ...(servesFriends(settings.allow) ? people.friendly : [])])]
    const wasOffering = this.#settings.offering
    const offering = reason === ''
    const { leasesEndAt: _, offeredAgainAt: __, leaving: ___, ...stableSettings } = settings
    const leaving = this.#draining || this.#times.closed(this.#parts.clock.wallMs())?.by === 'pause'
    this.#settings = {
      ...stableSettings,
      name: this.#updateName(),
      offering,
      dataMib,
      maxOrphanMs: this.#parts.config.maxOrphanMs ?? 0,
      ...addressesOf(p2p),
      friends,
      banned: [...new Set([...people.banned, ...maintainers.excludedExcept([...settings.allow, ...friends])])],
      ...this.#timeSettings(),
      ...omitUndefined({
        imageMib: imageSpace && cacheSpaceMib(settings.diskMib, imageSpace),
        strangersPart: maintainers.rules && maintainers.rules.strangersPercent / 100,
        leaving: leaving || undefined
      })
    }
    const { config, self } = this.#parts
    this.#isOwnerOnly = isOwnerOnly(config.dataDir)
    const ownSettings = this.#isOwnerOnly
      ? { ...this.#settings, allow: [self], friends: [] }
      : { ...this.#settings, ...this.#audience() }
    const isOwnerOnlyAccess = this.#isOwnerOnly || sandboxAudience(this.#isolation) === 'owner'
    const effectiveSettings = withDeputies(ownSettings, {
      self,
      deputies: people.deputies,
      isOwnerOnly: isOwnerOnlyAccess
    })
    const { contacts } = people
    const names = { friendNames: contacts.friends, ...(contacts.members && { memberNames: people.memberShares }) }
    const sharesWithAnyone = config.sharedDirs === 'anyone'
    this.#appliedAt = this.#parts.clock.wallMs()
    const schedule = { windows: this.#times.windows(this.#appliedAt), ...(closed && { closedBy: closed.by }) }
    const named = { ...effectiveSettings, ...schedule, ...names, sharesWithAnyone }
    const limited = withLimits(this.#parts.managed.roll, { self, settings: named, hasOwnMaxTerm: this.#hasOwnMaxTerm })
    interpreter.input({ type: 'command', command: { type: 'setProvider', settings: limited } })
    interpreter.report({ type: 'contacts', contacts })
    // Every connected peer sees the topics, which name the GPU models and the region.
    const mayShowTopics = contacts.isPrivate === true || advertAudience(effectiveSettings) === undefined
    p2p.subscribe(mayShowTopics && (offering || closed !== undefined) ? subscriptionTopics(this.#settings) : [])
    if (offering !== wasOffering)
      this.#parts.events.emit(
        offering ? { event: 'provider:offered' } : { event: 'provider:withdrawn', reason, isPlanned }
      )
  }

  #updateName(): string {
    const { config, self, managed } = this.#parts
    if (!this.#hasChosenName) config.name = defaultName(self, managed.roll)
    return config.name
  }

  /** Narrows the owner's allowlist to the peers for whom this node and its sandbox are safe enough. */
  #audience(): Pick<ProviderSettings, 'allow' | 'friends' | 'owners'> {
    const { self, people } = this.#parts
    const owners = [self, ...people.owners, ...people.marked]
    const allowed = people.expandAllowed(this.#settings.allow)
    const withoutStrangers = allowed.flatMap((entry) => (entry === EVERYBODY ? owners : entry))
    const wanted = { ...this.#settings, allow: this.#strangersRefused === undefined ? allowed : withoutStrangers }
    const { allow, friends } = narrowAudience(wanted, this.#isolation, { owners, friends: people.friendly })
    // A friend who is allowed only by peer id is still charged as a friend.
    const friendsAllowedById = people.friendly.filter((peer) => allow.includes(peer) && !friends.includes(peer))
    return { allow, friends: [...friends, ...friendsAllowedById], owners: [...owners, ...people.contacts.mine] }
  }

  #timeSettings(): Pick<ProviderSettings, 'leasesEndAt' | 'offeredAgainAt'> {
    const nowAt = this.#parts.clock.wallMs()
    const closed = this.#times.closed(nowAt)
    return closed === undefined
      ? omitUndefined({ leasesEndAt: this.#times.jobsEndAt(nowAt) })
      : omitUndefined({ offeredAgainAt: closed.untilAt })
  }

  /** Updates the advertised addresses and hours, and the free resources if a new probe is given. */
  refresh(machine?: Pick<ProviderSettings, 'diskMib' | 'notes'>): void {
    this.refreshAddresses()
    this.#refreshTimes()
    this.#refreshTraffic()
    this.#refreshDisk()
    if (machine !== undefined) this.#refreshMachine(machine)
  }

  /**
   * Detects a disk that has become read-only, full or usable again, and a recovery that a command has performed or
   * confirmed.
   */
  #refreshDisk(): void {
    const isOffered = this.#whyNotOffered(this.#settings).reason === ''
    if (isOffered !== this.#settings.offering || isOwnerOnly(this.#parts.config.dataDir) !== this.#isOwnerOnly)
      this.#apply(this.#settings)
  }

  /** Withdraws the offer and ends running jobs at the monthly traffic limit. Offers again in the next month. */
  #refreshTraffic(): void {
    const { isUsedUp } = this.#parts.traffic
    if (isUsedUp === this.#isTrafficUsedUp) return
    this.#isTrafficUsedUp = isUsedUp
    this.#apply(this.#settings)
    if (isUsedUp) this.#endLeases()
  }

  /** Starts and stops offering according to pauses and `--hours`. Ends jobs that outlast the hours. */
  #refreshTimes(): void {
    const nowAt = this.#parts.clock.wallMs()
    if (this.#leasesEndAt !== undefined && nowAt >= this.#leasesEndAt && !this.#times.isWithinHours(nowAt)) {
      this.#leasesEndAt = undefined
      this.#endLeases()
    }
    this.#leasesEndAt = this.#times.jobsEndAt(nowAt) ?? this.#leasesEndAt
    const { leasesEndAt, offeredAgainAt } = this.#settings
    // A pause without an end can outlast the windows that were computed at its start.
    const areWindowsOld = this.#times.hours !== '' && nowAt - this.#appliedAt > WINDOWS_TTL_MS
    if (areWindowsOld || !isDeepStrictEqual(omitUndefined({ leasesEndAt, offeredAgainAt }), this.#timeSettings()))
      this.#apply(this.#settings)
  }

  /** Applies changes to friends, bans and, if this node is or belongs to a pool, the pool's state. */
  refreshPeople(): void {
    this.#apply(this.#settings)
  }

  usage(): UsageMeter[] {
    return this.#parts.machineUsage.view()
  }

  /** The jobs of the last `days` days that this machine could have run at a lower price. */
  async missed(days: number): Promise<MissedJobs> {
    return await this.#parts.passedBy.list(days, this.#settings.currency)
  }

  async history(fromAt: number, toAt: number): Promise<HostedView[]> {
    const { hosted, people } = this.#parts
    const { parties } = people
    return (await hosted.list(fromAt, toAt)).map((job) => ({
      ...job,
      ...people.friendWith(job.requester),
      ...parties.knownAs(job.requester)
    }))
  }

  async contactedHosts(fromAt: number, toAt: number): Promise<ContactedView[]> {
    const { contacted, people } = this.#parts
    const { parties } = people
    return (await contacted.list(fromAt, toAt)).map((row) => ({
      ...row,
      ...people.friendWith(row.requester),
      ...parties.knownAs(row.requester)
    }))
  }

  endJobs(which: JobsToEnd): LeaseView[] {
    this.#parts.stopping.signal.throwIfAborted()
    const isSelected = (lease: LeaseView): boolean =>
      'job' in which ? lease.job === which.job : which.requesters.includes(lease.requester)
    const leases = leaseViews(this.#parts.interpreter.state).filter(isSelected)
    if (leases.length === 0 && 'job' in which)
      throw new NodeError(
        NodeErrorCode.jobUnknown,
        `no job ${which.job} from another node is running here; \`swarm status\` lists the jobs that are`
      )
    this.#endLeases({ ...which, reasonCode: ReasonCode.endedByOwner })
    return leases
  }

  endJob(name: string): EndedJob {
    const { stopping, interpreter, people } = this.#parts
    stopping.signal.throwIfAborted()
    const { state } = interpreter
    const hosted = (attempts: ReadonlyArray<Pick<HostedJob, 'job' | 'requester'>>, jobState: HostedJob['state']) =>
      attempts.map(({ job, requester }) => {
        const ownName = state.requester.jobs[job]?.spec.name
        const user = people.deputies.find(({ peer }) => peer === requester)?.user ?? requester
        return { job, requester, state: jobState, ownName, user }
      })
    const jobs = [...hosted(leaseViews(state), 'running'), ...hosted(queuedAttempts(state.provider), 'queued')]
    const found = findHostedJob(name, jobs, people.resolve(name))
    if (found.state === 'running')
      return { ending: this.endJobs({ job: found.job }).map(({ job }) => job), refused: [] }
    interpreter.input({ type: 'command', command: { type: 'refuseJob', job: found.job } })
    return { ending: [], refused: [found.job] }
  }

  async reclaim(prefix?: string): Promise<Reclaimed> {
    this.#parts.stopping.signal.throwIfAborted()
    return await reclaimFor(this.#parts, prefix)
  }

  /** Applies changes to this node's addresses and reachability. */
  refreshAddresses(): void {
    const { addrs, udp, relays } = this.#settings
    if (!isDeepStrictEqual({ addrs, udp, relays }, addressesOf(this.#parts.p2p))) this.#apply(this.#settings)
  }

  /** Applies a new probe of the machine, if the difference is worth a new advert. */
  #refreshMachine({ diskMib, notes }: Pick<ProviderSettings, 'diskMib' | 'notes'>): void {
    const { diskMib: lastDiskMib, notes: lastNotes } = this.#settings
    const hasDiskChanged = Math.abs(diskMib - lastDiskMib) > lastDiskMib * DISK_CHANGE_FRACTION
    if (hasDiskChanged || !isDeepStrictEqual(notes, lastNotes)) this.#apply({ ...this.#settings, diskMib, notes })
  }

  /** Applies changes to the built environments and offered GPUs. The next bid reflects them. */
  refreshHosting(hostSettings: HostingChange): void {
    const settings = { ...this.#settings, ...hostSettings }
    if (!isDeepStrictEqual(settings, this.#settings)) this.#apply(settings)
  }

  /** Stops offering, and resolves when no unit is held or leased any more, or when the node offers again. */
  async drain({ deadlineMs, signal }: { deadlineMs?: number; signal?: AbortSignal } = {}): Promise<boolean> {
    this.#parts.stopping.signal.throwIfAborted()
    this.#draining = true
    this.#apply(this.#settings)
    if (deadlineMs !== undefined) this.#setDeadline(deadlineMs)
    // The node's own services stop last, so they serve requests for as long as possible and can move to another
    // provider meanwhile.
    if (!(await this.#drainUntil((leases) => leases.every((lease) => this.#isOwnService(lease)), signal))) return false
    for (const { job } of leaseViews(this.#parts.interpreter.state)) this.#endLeases({ job })
    return await this.#drainUntil((leases) => leases.length === 0, signal)
  }

  /** Resolves with false if the node offers again first. */
  async #drainUntil(isDone: (leases: LeaseView[]) => boolean, signal?: AbortSignal): Promise<boolean> {
    return await this.#parts.waiters.until((state) => {
      if (!this.#draining) return false
      return isDone(leaseViews(state)) ? true : undefined
    }, signal)
  }

  #setDeadline(afterMs: number): void {
    clearTimeout(this.#deadline?.timer)
    const timer = setTimeout(() => void this.endLeases().catch(() => {}), afterMs).unref()
    this.#deadline = { at: this.#parts.clock.wallMs() + afterMs, timer }
  }

  #stopDraining(): void {
    this.#draining = false
    clearTimeout(this.#deadline?.timer)
    this.#deadline = undefined
  }

  /** Ends all leases, and resolves when their processes have ended and their outputs are packed. */
  async endLeases(): Promise<void> {
    this.#parts.stopping.signal.throwIfAborted()
    this.#draining = true
    this.#apply(this.#settings, { reason: 'its node is stopping' })
    this.#endLeases()
    const { waiters } = this.#parts
    const isEnding = (phase: LeasePhase): boolean => isLive(phase) || phase === LeasePhase.stopping
    await waiters.until((state) => (hasLease(state, isEnding) ? undefined : true))
  }

  /**
   * Divides the shutdown time. Running programs get half of it to exit. Packing and downloading their results get the
   * rest, minus the time that the node needs to close.
   */
  limitShutdown(withinMs: number): void {
    const { clock, hosting } = this.#parts
    this.handoverEndsMono = clock.monoMs() + withinMs - Math.min(CLOSE_RESERVE_MS, withinMs / 5)
    hosting.work.limitGrace?.(withinMs / 2)
  }

  #endLeases(which?: Partial<JobsToEnd> & { reasonCode?: ReasonCode }): void {
    const command = { type: 'endLeases', cause: EndCause.withdrawn, ...which } as const
    this.#parts.interpreter.input({ type: 'command', command })
  }
}

/** This node's addresses and NAT traversal abilities. Requesters group only providers that can reach each other. */
function addressesOf(p2p: P2p): Required<Pick<ProviderSettings, 'addrs' | 'udp' | 'relays'>> {
  return {
    addrs: p2p.addrs(),
    udp: p2p.reach().udp,
    relays: Math.min(p2p.tunnelRelays().length, MAX_ADVERTISED_RELAYS)
  }
}

function hasLease({ provider }: PeerState, matchesPhase: (phase: LeasePhase) => boolean): boolean {
  return Object.values(provider.table.leases).some(({ phase }) => matchesPhase(phase))
}
