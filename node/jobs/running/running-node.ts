/** Implements `SwarmNode` with the components that `create.ts` creates. */
import type { AuditNode } from '../audit/audit.ts'
import { DAY_MS } from '../../core/text/duration.ts'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import { spending } from '../../../protocol/requester/payment/accounts.ts'
import { clockWarnings } from '../../network/clocks.ts'
import type { Maintainers } from '../../network/maintainers/maintainers.ts'
import { twinWarning } from '../../network/twin.ts'
import { omitUndefined } from '../../core/given.ts'
import { installedView } from '../../core/code/installed.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import { networkFingerprintOf } from '../../core/networks/networks.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { ROOT } from '../../core/installation.ts'
import type { VolumesNode } from '../volumes/own-volumes.ts'
import type { ServiceInvitations } from '../invitations/invited.ts'
import type { PeopleNode } from '../people/people-node.ts'
import type { OwnerLink } from '../tokens/owner-link.ts'
import type { TokenNode } from '../tokens/token-node.ts'
import type { ProjectNode } from '../projects/project-node.ts'
import type { AlertFacts } from '../alerts/rules.ts'
import type * as Job from '../job.ts'
import type * as Node from '../node.ts'
import { closeInOrder, closeParts } from './closing/closing.ts'
import type { NodeParts } from './parts.ts'
import { Bills } from '../bills/bills.ts'
import { reputationView } from '../receipts/reputation-view.ts'
import { sourcesInUse } from './sources.ts'
import { ProviderSide } from './provider-side.ts'
import { RequesterSide } from './requester/requester-side.ts'
import { recoveryWarnings } from '../../core/state/recoveries.ts'
import { ownPools } from '../pool-listing.ts'
import { handover, isConfined, lateDriverWarnings } from '../../machine/privileged/monitor/confined.ts'
import type { MonthlyLimit } from '../limit/monthly-limit.ts'
import { priceWarnings } from '../hosted/charging.ts'
import type { Wallet } from '../wallet/wallet.ts'
import { monthOf } from '../../../protocol/payment/money.ts'
import { paidJobs } from '../../../protocol/requester/payment/accounts.ts'

/** How many days of provider history the alert rules see. */
const HOSTED_DAYS = 7
const MAX_ALERT_JOBS = 200
/**
 * The maximum age of the cached scan of Swarm's installed files. Alerts are evaluated twice a minute, and this scan is
 * the slowest part.
 */
export const INSTALL_SCAN_MAX_AGE_MS = 600_000

export class RunningNode extends RequesterSide implements Node.SwarmNode {
  readonly peer: PeerId
  readonly closed: Promise<void>
  readonly attestation: NodeParts['attestation']
  readonly audit: AuditNode
  readonly volumes: VolumesNode
  /** Invitations to services, and the connections that they allow. */
  readonly invited: ServiceInvitations
  readonly limit: MonthlyLimit
  readonly machines: NodeParts['machines']
  readonly managed: NodeParts['managed']
  readonly memberAdmin: NodeParts['memberAdmin']
  readonly networkUsage: NodeParts['networkUsage']
  readonly upgrade: NodeParts['upgrade']
  /** Friends and bans. */
  readonly people: PeopleNode
  readonly projects: ProjectNode
  readonly mandates: NodeParts['mandates']
  readonly facilities: NodeParts['facilities']
  readonly peerServices: NodeParts['peerServices']
  readonly trust: NodeParts['trust']
  readonly tokens: TokenNode
  readonly ownerLink: OwnerLink
  readonly wallet: Wallet
  readonly maintainers: Maintainers
  readonly provider: ProviderSide
  readonly bills: Bills
  #closing: Promise<void> | undefined
  #closed = Promise.withResolvers<void>()

  constructor(parts: NodeParts) {
    super(parts)
    this.peer = parts.p2p.self
    this.attestation = parts.attestation
    this.audit = parts.audit
    this.volumes = parts.ownVolumes
    this.invited = parts.invited
    this.limit = parts.limit
    this.machines = parts.machines
    this.managed = parts.managed
    this.memberAdmin = parts.memberAdmin
    this.networkUsage = parts.networkUsage
    this.upgrade = parts.upgrade
    this.people = parts.people
    this.projects = parts.projects
    this.mandates = parts.mandates
    this.facilities = parts.facilities
    this.peerServices = parts.peerServices
    this.trust = parts.trust
    this.tokens = parts.tokens
    this.ownerLink = parts.ownerLink
    this.wallet = parts.wallet
    this.maintainers = parts.maintainers
    this.closed = this.#closed.promise
    this.closed.catch(() => {})
    parts.failed.catch((error: unknown) => void this.#onFailure(error))
    this.provider = new ProviderSide(parts)
    this.bills = new Bills({
      self: this.peer,
      paid: parts.store.paidReceipts,
      people: parts.people,
      receipts: (query) => this.receipts(query),
      verify: (bytes) => this.verifyReceipt(bytes),
      spending: () => spending(parts.interpreter.state.requester, monthOf(parts.clock.wallMs())),
      claims: () => parts.wallet.claims(),
      now: () => parts.clock.wallMs()
    })
  }

  /** @param installScanMaxAgeMs the maximum age of the cached scan of Swarm's installed files */
  async status(installScanMaxAgeMs?: number): Promise<Node.NodeStatus> {
    this.parts.stopping.signal.throwIfAborted()
    const provider = this.provider.view()
    const { p2p, reach, relays, config, closedNetwork, version, startedAt, warnings, hosting, maintainers } = this.parts
    const networkFile = maintainers.view
    const [installed, relaying] = await Promise.all([installedView(ROOT, installScanMaxAgeMs), relays?.usage()])
    const clock = this.parts.clocks.view()
    // Set if another running node uses the same identity.
    const twin = this.parts.twins.view()
    const jobs = this.activeJobs()
    return {
      peer: this.peer,
      name: provider.settings.name,
      network: config.network,
      version,
      pid: handover()?.monitorPid ?? process.pid,
      confined: isConfined(),
      dataDir: config.dataDir,
      startedAt,
      addrs: p2p.addrs(),
      joinLine: reach.joinLine(),
      joinAddresses: p2p.joinAddresses(),
      reachability: p2p.reachability(),
      reach: reach.view(),
      joinFailures: p2p.joinFailures(),
      joining: p2p.joining(),
      connectedPeers: p2p.peers().filter(({ connected }) => connected).length,
      provider,
      activeJobs: jobs.map(({ job }) => job),
      ...(this.parts.trail.pending.size > 0 && { pendingDeletions: this.parts.trail.pending.size }),
      waitingJobs: jobs.filter(({ phase }) => phase === 'waiting' || phase === 'offered').map(({ job }) => job),
      paidJobs: paidJobs(this.parts.interpreter.state.requester),
      warnings: [
        ...recoveryWarnings(config.dataDir),
        ...this.managed.warnings,
        ...this.upgrade.warnings,
        ...(twin === undefined ? [] : [twinWarning(this.peer, twin)]),
        ...clockWarnings(clock),
        ...(isConfined() ? [...(handover()?.warnings ?? []), ...lateDriverWarnings()] : []),
        ...(provider.strangersRefused === undefined ? [] : [provider.strangersRefused.reason]),
        ...this.parts.promises.warnings,
        ...maintainers.warnings,
        ...priceWarnings(this.parts.interpreter.state.provider.live, this.parts.self),
        ...this.projects.warnings,
        ...this.ownerLink.warnings,
        ...(this.wallet.damage === undefined ? [] : [this.wallet.damage]),
        ...this.#chainWarnings(),
        ...(this.parts.poolRole?.warnings ?? []),
        ...warnings,
        ...hosting.warnings(provider.settings)
      ],
      alerts: this.parts.alerts.views,
      limits: {
        relayMbps: config.relayMbps,
        leaveFreeBytes: config.leaveFreeGib * 2 ** 30,
        trafficBytes: config.monthlyTrafficGib * 2 ** 30,
        trafficUsedBytes: this.parts.traffic.usedBytes,
        powerLimit: provider.settings.powerLimit ?? config.powerLimit
      },
      clock,
      standing: reputationView(this.parts.interpreter.state.standing, this.parts.clock.wallMs()),
      ...omitUndefined({ owner: this.ownerLink.view, pools: ownPools(this.tokens.view) }),
      ...omitUndefined({
        networkMark: closedNetwork && networkFingerprintOf(closedNetwork),
        membership: this.managed.membership,
        twin,
        networkFile,
        installed
      }),
      ...(relaying === undefined || relaying.bytes === 0 ? {} : { relaying })
    }
  }

  /**
   * Warns that the node places no bids because it cannot read the payment chain. Omitted once the `chain-unreadable`
   * alert reports this.
   */
  #chainWarnings(): string[] {
    const { noBids } = this.wallet.warnings
    return noBids === undefined || this.parts.alerts.views.some(({ rule }) => rule === 'chain-unreadable')
      ? []
      : [noBids]
  }

  /** The input of the alert rules. */
  async facts(): Promise<AlertFacts> {
    const nowAt = this.parts.clock.wallMs()
    const [status, { jobs }, hosted, missed] = await Promise.all([
      this.status(INSTALL_SCAN_MAX_AGE_MS),
      this.listJobs({ sinceAt: nowAt - DAY_MS, limit: MAX_ALERT_JOBS }),
      this.provider.history(nowAt - HOSTED_DAYS * DAY_MS, nowAt),
      this.provider.missed(HOSTED_DAYS)
    ])
    const idle = this.activeJobs().flatMap((job) => {
      const idle = this.parts.usage.idle(job.job, job.attempt)
      return idle === undefined ? [] : [{ job, idle }]
    })
    return { nowAt, status, usage: this.provider.usage(), jobs, idle, hosted, missed, wallet: this.wallet.warnings }
  }

  async sourcesInUse(): Promise<Job.JobSources[]> {
    return await sourcesInUse(this.jobs(), this.parts.files, this.parts.clock.wallMs())
  }

  peers() {
    return this.parts.p2p.peers()
  }

  async history(job: JobId): Promise<LogEvent[]> {
    return await this.parts.events.history(job)
  }

  async *receipts(query: Job.ReceiptQuery = {}): AsyncGenerator<Job.ReceiptView> {
    const { receipts, interpreter } = this.parts
    await receipts.collect(interpreter.state, query.job)
    yield* receipts.list(query)
  }

  verifyReceipt(bytes: Uint8Array): Job.ReceiptVerdict {
    return this.parts.receipts.verify(bytes)
  }

  noteEvent(event: SwarmEvent): void {
    this.parts.events.emit(event)
  }

  events(options: { job?: JobId; sinceAt?: number; signal?: AbortSignal } = {}): AsyncIterable<LogEvent> {
    const { signal, ...filter } = options
    return this.parts.events.stream(filter, signal)
  }

  async metrics(): Promise<string> {
    const { leases, jobs, registry } = this.parts.metrics
    if (registry === undefined)
      return '# metrics are disabled on this node: start it with --metrics (SWARM_METRICS=true)\n'
    leases.reset()
    jobs.reset()
    for (const { phase } of this.provider.view().leases) leases.inc({ phase })
    for (const { phase } of this.activeJobs()) jobs.inc({ phase })
    const { pool } = this.provider.view()
    if (pool !== undefined) this.parts.metrics.setPool(pool)
    return await registry.metrics()
  }

  dumpStore(): AsyncIterable<Uint8Array> {
    return this.parts.store.dump()
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    const leasesEnded = this.provider.endLeases().then(async () => await this.parts.poolRole?.release?.())
    this.#refuseCalls()
    try {
      await closeInOrder(this.parts, leasesEnded, () => this.provider.handoverEndsMono)
      this.#closed.resolve()
    } catch (error) {
      this.#closed.reject(error)
      throw error
    }
  }

  #refuseCalls(): void {
    this.parts.stopping.abort(new NodeError(NodeErrorCode.stopping, 'this node is stopping'))
  }

  /**
   * The journal cannot be written, so the node must make no further commitments. It stops its work at once; the next
   * start reports that work as ended.
   */
  async #onFailure(error: unknown): Promise<void> {
    if (this.#closing !== undefined) return
    this.#refuseCalls()
    this.parts.waiters.close(new NodeError(NodeErrorCode.failed, (error as Error).message, { cause: error }))
    this.#closing = closeParts(this.parts, error)
      .catch(() => {})
      .then(() => this.#closed.reject(error))
    await this.#closing
  }
}
