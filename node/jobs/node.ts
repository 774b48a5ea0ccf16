/**
 * The interface of a running Swarm node, used by the HTTP API, the CLI and the testnet. `create.ts` creates one. Fields
 * ending in `At` are wall-clock timestamps in ms, and fields ending in `Ms` are durations.
 */
import type { PriceRange } from '../../protocol/payment/prices.ts'
import type { WorkerLease } from '../../protocol/map/yielding.ts'
import type { QuotedJob } from './prices/quote.ts'
import type * as z from 'zod'
import type { Duplex } from 'node:stream'
import type { UsageCollector } from './usage/collector.ts'
import type { MemberAdmin } from './members/admin.ts'
import type { ManagedNetwork } from './members/managed-network.ts'
import type { Upgrade } from './members/upgrade.ts'
import type { TrustNode } from './trust/trust.ts'
import type { AuditNode } from './audit/audit.ts'
import type { JobId, PeerId, Requirements } from '../../protocol/messages/messages.ts'
import type { SwarmEvent } from '../../protocol/effects.ts'
import type { ProviderSettings } from '../../protocol/provider-settings.ts'
import type { Maintainers } from '../network/maintainers/maintainers.ts'
import type { DataNode } from '../files/data/data-node.ts'
import type { LogEvent } from '../core/events/events.ts'
import type { VolumesNode } from './volumes/own-volumes.ts'
import type { Attestation } from './attestation/attestation.ts'
import type { Bills } from './bills/bills.ts'
import type { MissedJobs } from './hosted/passed-by.ts'
import type { ServiceInvitations } from './invitations/invited.ts'
import type { PeopleNode } from './people/people-node.ts'
import type { OwnerLink } from './tokens/owner-link.ts'
import type { TokenNode } from './tokens/token-node.ts'
import type { Facilities } from './hosted/facilities.ts'
import type { PeerServices } from './peer-services.ts'
import type { Mandates } from './projects/mandate.ts'
import type { ProjectNode } from './projects/project-node.ts'
import type {
  Attachment,
  AttachTarget,
  EarlierSubmission,
  DashboardTunnel,
  Forecast,
  IntendedRun,
  JobPage,
  JobQuery,
  JobResult,
  JobEventHistory,
  JobSources,
  JobSubmission,
  JobView,
  LogChunk,
  Placement,
  PortTarget,
  ResultOptions,
  ReceiptQuery,
  ReceiptVerdict,
  ReceiptView,
  SubmittedJob
} from './job.ts'
import type { PeerView } from '../network/p2p/p2p.ts'
import type { UsageMeter } from '../core/usage/view.ts'
import type { SecretRules } from './secrets/guard.ts'
import type { DatasetRules } from './dataset-rules.ts'
import type { ContactedSchema, HostedSchema } from './hosted/schema.ts'
import type {
  AlertSchema,
  LeaseSchema,
  ListingSchema,
  ProviderSchema,
  ProvidersSchema,
  StatusSchema
} from './node-schema.ts'
import type { MachineView, NetworkQueue } from './machine-schema.ts'
import type { MonthlyLimit } from './limit/monthly-limit.ts'
import type { Wallet } from './wallet/wallet.ts'
import type { WorkloadCosts } from './costs/ledger.ts'
import type { Reclaimed } from './hosted/reclaim.ts'

/** A lease on this node's units. */
export type LeaseView = z.infer<typeof LeaseSchema>

/** An alert for the node's owner. The rules are in `alerts/rules.ts`. */
export type AlertView = z.infer<typeof AlertSchema>

/** What `swarm status` and `swarm start` print. */
export type NodeStatus = z.infer<typeof StatusSchema>

/** What this node offers. `settings.runtimeMissing` says why it offers nothing, or is empty. */
export type ProviderView = z.infer<typeof ProviderSchema>

/** A provider that a query found, with its advert: the signed announcement of its resources. */
export type ProviderListing = z.infer<typeof ListingSchema>

/** The providers that match a query, and how many did not. */
export type ProviderQueryResult = z.infer<typeof ProvidersSchema>

/** Settings of the provider that can change while the node runs. */
export type ProviderPatch = Partial<
  Pick<
    ProviderSettings,
    | 'offering'
    | 'region'
    | 'name'
    | 'priceMicroPerGpuHour'
    | 'currency'
    | 'chargeFriends'
    | 'allow'
    | 'maxTermMs'
    | 'maxArchiveBytes'
    | 'attach'
    | 'powerLimit'
    | 'images'
  >
> & {
  /** When the machine accepts jobs, in the format of the `hours` setting. */
  hours?: string
  /** 0 turns it off. */
  endIdleMs?: number
  dataHosts?: string[]
  deputies?: Facilities['config']['deputies']
  deputyPorts?: string
}

/** A job that ran on this machine. */
export type HostedView = z.infer<typeof HostedSchema>
export type ContactedView = z.infer<typeof ContactedSchema>

/** Selects other requesters' jobs on this machine: one job, or all jobs of some requesters. */
export type JobsToEnd = { job: JobId } | { requesters: readonly PeerId[] }

/** The job that is being stopped, or the queued one that this machine now refuses. */
export interface EndedJob {
  ending: JobId[]
  refused: JobId[]
}

/** The provider side of a running node. */
export interface Provider {
  view(): ProviderView
  set(patch: ProviderPatch): Promise<ProviderView>
  /** The hosts that this node contacted for jobs in this period. */
  contactedHosts(fromAt: number, toAt: number): Promise<ContactedView[]>
  /**
   * Stops accepting new jobs for `forMs`, or else until `resume`. The pause survives a restart. Running jobs continue,
   * or with `now` are stopped gracefully.
   */
  pause(options?: { forMs?: number; now?: boolean }): ProviderView
  /** Ends a pause or a drain. */
  resume(): ProviderView
  /**
   * Stops accepting new work, and resolves with true when no lease is left. Leases that remain after `deadlineMs` are
   * ended; a later call can move that deadline. Resolves with false if the node was resumed in the meantime. Replicas
   * of this node's services never finish, so they are ended once nothing else runs.
   */
  drain(options?: { deadlineMs?: number; signal?: AbortSignal }): Promise<boolean>
  /** The jobs of the last `days` days that this machine could have run at a lower price. */
  missed(days: number): Promise<MissedJobs>
  /** This machine's GPU, CPU and memory usage, now and over the last day, including programs outside Swarm. */
  usage(): UsageMeter[]
  /** The jobs that ran on this machine and ended in this period, oldest first. */
  history(fromAt: number, toAt: number): Promise<HostedView[]>
  /**
   * Gracefully stops other requesters' jobs, selected by ID or by requester, and returns their leases. Throws
   * ERR_JOB_UNKNOWN if no job with this ID runs here.
   */
  endJobs(selection: JobsToEnd): LeaseView[]
  /** Stops a running job or refuses a queued one, by its ID, its name or its user's. Throws ERR_JOB_UNKNOWN. */
  endJob(name: string): EndedJob
  /** Makes room for the owner's only queued job, or the one with this name or ID prefix. Throws ERR_RECLAIM_REFUSED. */
  reclaim(prefix?: string): Promise<Reclaimed>
  /** Ends the leases of this provider at once, as a second Ctrl+C does. Resolves when their outputs are packed. */
  endLeases(): Promise<void>
  /** Shortens grace periods and downloads, so that a shutdown that starts now completes within this time. */
  limitShutdown(withinMs: number): void
}

/** A running node, made by `createNode`. Once it closes, its methods reject with ERR_NODE_STOPPING. */
export interface SwarmNode {
  readonly peer: PeerId
  /** @param installedFreshMs the maximum age of cached information about the installed versions */
  status(installedFreshMs?: number): Promise<NodeStatus>
  peers(): PeerView[]
  /**
   * Searches for providers as a job does. `limit` is 32 by default. `known` adds statistics from earlier jobs, and
   * `measure` benchmarks the providers' GPUs first.
   */
  providers(
    needs: Requirements,
    options?: { limit?: number; signal?: AbortSignal; known?: boolean; measure?: boolean }
  ): Promise<ProviderQueryResult>

  /** Estimates a job's start and run time from earlier runs, without contacting any provider. */
  forecast(intended: IntendedRun): Promise<Forecast>

  /** Packs, journals and offers a job. Once this resolves, the job survives a crash of this node. */
  submit(job: JobSubmission, signal?: AbortSignal): Promise<SubmittedJob>
  /** What `submission` would return for this job. It is packed, but neither kept nor offered. */
  preview(job: JobSubmission, signal?: AbortSignal): Promise<EarlierSubmission>
  /** The job with this id, or the latest with this name. Undefined if there is none. */
  findNamed(idOrName: string): Promise<JobId | undefined>
  /** Like `findJob`, but a map's worker has the phase and the result directory of its map. */
  findAwaited(job: JobId): Promise<JobView>
  /** Lets jobs wait for maps, which a layer above manages. */
  useMaps(maps: MapSource): void
  /**
   * Resolves a container image to a pinned name that is unaffected by later changes to its tag. The providers that
   * fit the job decide its CPU architecture, unless the `earlier` pin is still a variant. Rejects with ImageError.
   */
  pinImage(reference: string, job?: Placement, earlier?: string): Promise<string>
  /** Like `pinImage`, for Debian packages. Rejects with PackageError. */
  pinPackages(reference: string): Promise<string>
  /**
   * The current prices of matching providers. If `audience` is set, only those providers are queried. Empty if none
   * responds. Throws ERR_OVER_LIMIT if the network's limits rule the job out.
   */
  quote(
    job: QuotedJob & Pick<JobSubmission, 'only' | 'origin'>,
    audience: readonly PeerId[] | undefined
  ): Promise<PriceRange[]>
  /** The time limit that a job would get from these providers. */
  timeLimit(termMs: number, audience: readonly PeerId[] | undefined): Pick<JobView, 'maxTimeMs' | 'maxTimeBy'>
  /** Active and recently ended jobs. `listJobs` also covers older ones. */
  jobs(): JobView[]
  /** What the jobs still read from servers, or write to them. */
  sourcesInUse(): Promise<JobSources[]>
  /** One of `jobs()`. Throws ERR_JOB_UNKNOWN. */
  job(job: JobId): JobView
  /** Looks up a job, including in the history. Rejects with ERR_JOB_UNKNOWN. */
  findJob(job: JobId): Promise<JobView>
  /** Finds jobs of any age, newest first. Without `limit`: the newest 1,000, and all of the last 7 days. */
  listJobs(query?: JobQuery): Promise<JobPage>
  /** How a job was submitted. Rejects with ERR_JOB_UNKNOWN if that was not recorded. */
  submission(job: JobId): Promise<EarlierSubmission>
  /**
   * Tells which values a job's environment variables had, without revealing them: returns those of `hashes` (from
   * `valueHash`) that match one of the values. Only the node's owner may call this.
   */
  matchVariables(job: JobId, hashes: readonly string[]): Promise<string[]>
  /** The job's event history, with step timings, receipts and datasets. */
  story(job: JobId): Promise<JobEventHistory>
  /** All events of a job in this node's log, oldest first. Other nodes are not queried. */
  history(job: JobId): Promise<LogEvent[]>
  /**
   * Reads from `offset`; with `follow`, until the log is complete. A dropped connection causes no gaps or duplicates.
   * With `marks`, the stderr markers are kept. With `tail`, it skips all but that many complete lines, and first
   * yields an empty chunk with their offset.
   */
  logs(
    job: JobId,
    options?: { follow?: boolean; offset?: number; tail?: number | undefined; marks?: boolean; signal?: AbortSignal }
  ): AsyncIterable<LogChunk>
  stop(job: JobId): Promise<void>
  /** Lets a queued job wait for at least `waitMs` from now. It keeps its place. */
  extendWait(job: JobId, waitMs: number): Promise<void>
  /** Raises a running job's time limit, counted from its start. Throws ERR_NOT_EXTENDED unless all members agree. */
  extendTerm(job: JobId, termMs: number): Promise<void>
  confirm(job: JobId, accept: boolean): Promise<void>
  /** Confirms every plan that a waiting job gets, also after a restart. */
  acceptPlans(job: JobId): Promise<void>
  /**
   * Replaces a provider, given by its member name or peer ID. Without `now`, waits until the program has saved a
   * checkpoint.
   */
  replaceProvider(job: JobId, provider: string, now: boolean): Promise<void>
  /** Resolves when the job reaches the phase `until` or a later one. Default: `ended`. */
  wait(job: JobId, options?: { until?: 'planned' | 'running' | 'ended'; signal?: AbortSignal }): Promise<JobView>
  /** Does not wait: throws ERR_JOB_NOT_ENDED while the job runs. `output` unpacks the result once more into another folder. */
  result(job: JobId, options?: ResultOptions): Promise<JobResult>
  /** Starts Ray's dashboard on the job's head if it is not up yet. */
  dashboard(job: JobId): Promise<DashboardTunnel>
  /**
   * Opens a shell in a running job, or a connection to its SSH server. Rejects with ERR_NOT_ATTACHED, whose message
   * suggests a fix.
   */
  attach(job: JobId, target: AttachTarget): Promise<Attachment>
  /** A tunnel to the JupyterLab of a `swarm notebook` job. Waits until it has started. Rejects as `openPort` does. */
  notebook(job: JobId): Promise<DashboardTunnel>
  /**
   * Opens a TCP connection to a port inside a running job, on loopback or at the provider's address in the job's
   * network. Waits up to 10 s if the program is not listening yet. Rejects with ERR_JOB_NOT_RUNNING, or with
   * ERR_NO_PORT, whose message suggests a fix.
   */
  openPort(job: JobId, target: PortTarget): Promise<Duplex>

  /** Marks a provider as having returned wrong results. For a few days, jobs try it last. */
  foundWrong(provider: PeerId): void

  /** The queued jobs for which a map could return this worker, if there are any. */
  contestedLease(job: JobId): WorkerLease | undefined

  /** The providers in whose queues this job is next. */
  nextAt(job: JobId): PeerId[]

  /** A job's members that must be attested, and are not at this moment. Unless revoked, they may soon be again. */
  unattestedMembers(job: JobId): Array<{ name: string; isRevoked: boolean }>

  /** This machine's named datasets. */
  readonly data: DataNode
  /** The audit trail of which providers have held this node's jobs and datasets. */
  readonly audit: AuditNode
  /** The policy for how much each provider may be paid. */
  readonly trust: TrustNode
  /** Who is in the network, if it is managed. */
  readonly managed: Pick<ManagedNetwork, 'id' | 'roll' | 'accessOf' | 'isRemoved' | 'isSelfRemoved' | 'onChange'>
  readonly memberAdmin: Pick<MemberAdmin, keyof MemberAdmin>
  /** Who has used the GPUs of a managed network. */
  readonly networkUsage: Pick<UsageCollector, 'report'>
  readonly upgrade: Pick<Upgrade, 'plan' | 'found' | 'follow'>
  readonly volumes: VolumesNode
  /** The rules that limit which providers may see a dataset. */
  readonly datasetRules: DatasetRules
  /** Keeps known secrets from other people's machines. */
  readonly secrets: SecretRules
  readonly costs: WorkloadCosts
  readonly limit: MonthlyLimit
  /** This node's own machines, its friends' and those of its private network. */
  readonly machines: {
    /** @throws NodeError unless the name or peer ID fits exactly one machine */
    find: (text: string) => Promise<MachineView>
    list: (waitMs?: number) => Promise<MachineView[]>
    queue: () => Promise<NetworkQueue>
    forget: (peer: PeerId) => Promise<void>
  }

  /** Invitations to services, and the connections that they allow. */
  readonly invited: Omit<ServiceInvitations, 'dropBanned'>

  /** The network file that this network's maintainers have signed. */
  readonly maintainers: Pick<Maintainers, 'pack' | 'publish'>
  /** Friends and bans. */
  readonly people: Pick<
    PeopleNode,
    | 'view'
    | 'invite'
    | 'withdraw'
    | 'join'
    | 'removeFriend'
    | 'ban'
    | 'banUserOf'
    | 'yourMachines'
    | 'unban'
    | 'own'
    | 'setOwn'
    | 'only'
    | 'defaultRule'
    | 'checkRule'
    | 'storedRule'
    | 'known'
    | 'findVerified'
    | 'memberOf'
    | 'relationOf'
    | 'contacts'
    | 'parties'
  >
  /** Project keys, with which ephemeral nodes such as CI runners use friends' machines. */
  readonly projects: Pick<ProjectNode, 'view' | 'add' | 'remove'>
  /** The key and the contacts with which a deputy works for its user. */
  readonly mandates: Mandates
  readonly facilities: Facilities
  readonly peerServices: Pick<PeerServices, 'open' | 'serve'>
  /** Join tokens, with which new machines join as this node's providers. */
  readonly tokens: Pick<TokenNode, 'view' | 'create' | 'revoke'>
  /** The images and machines that `--only attested` accepts. */
  readonly attestation: Pick<Attestation, 'view' | 'addImage' | 'addMachine' | 'remove'>
  /** The connection to the node whose join token this provider used. */
  readonly ownerLink: Pick<OwnerLink, 'refused' | 'view' | 'whyNoAdmission'>
  readonly wallet: Pick<Wallet, 'info' | 'claims' | 'view' | 'setup' | 'claim' | 'withdraw' | 'send'>

  /** Billing statements and earnings. */
  readonly bills: Pick<Bills, 'statement' | 'statements' | 'check' | 'mark' | 'earnings'>
  receipts(query?: ReceiptQuery): AsyncIterable<ReceiptView>
  verifyReceipt(bytes: Uint8Array): ReceiptVerdict

  /** What this node offers to others, and their jobs on it. */
  readonly provider: Provider

  /** Adds an event to this node's log. */
  noteEvent(event: SwarmEvent): void
  /** Live events, after the recent ones since `sinceAt`. Ends with the node or the signal. */
  events(options?: { job?: JobId; sinceAt?: number; signal?: AbortSignal }): AsyncIterable<LogEvent>
  /** Metrics in Prometheus' text format. */
  metrics(): Promise<string>
  /** A consistent snapshot of the store, for a backup. */
  dumpStore(): AsyncIterable<Uint8Array>
  /**
   * Withdraws the node's advert, then shuts its components down in reverse order. Later calls return the same promise.
   */
  close(): Promise<void>
  /** Resolves when the node is closed. Rejects if it failed on its own, for example because its journal cannot be written. */
  readonly closed: Promise<void>
}

export interface MapProgress {
  state: string
  /** The number of failed pieces. */
  failed: number
  output: string
}

/** Both methods resolve with undefined if there is no such map. */
export interface MapSource {
  progress(name: string): Promise<MapProgress | undefined>
  /** Also resolves when the signal aborts. */
  ended(name: string, signal: AbortSignal): Promise<MapProgress | undefined>
}
