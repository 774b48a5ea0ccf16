/**
 * A running Swarm node as the HTTP API, the command line and the testnet see it. `create.ts` makes one. Times whose names end
 * in `At` are milliseconds of the wall clock, those in `Ms` are durations.
 */
import type { PriceRange } from '../../protocol/payment/prices.ts'
import type { QuotedJob } from './prices/quote.ts'
import type * as z from 'zod'
import type { Duplex } from 'node:stream'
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
import type { Missed } from './hosted/passed-by.ts'
import type { Invited } from './invitations/invited.ts'
import type { PeopleNode } from './people/people-node.ts'
import type { OwnerLink } from './tokens/owner-link.ts'
import type { TokenNode } from './tokens/token-node.ts'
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
  JobSubmission,
  JobView,
  LogChunk,
  PortTarget,
  ResultOptions,
  ReceiptQuery,
  ReceiptVerdict,
  ReceiptView,
  SubmittedJob
} from './job.ts'
import type { PeerView } from '../network/p2p/p2p.ts'
import type { UsageMeter } from '../core/usage/view.ts'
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
import type { MachineView } from './machine-schema.ts'
import type { MonthlyLimit } from './limit/monthly-limit.ts'
import type { Wallet } from './wallet/wallet.ts'
import type { WorkloadCosts } from './costs/ledger.ts'

/** A lease on this node's units. */
export type LeaseView = z.infer<typeof LeaseSchema>

/** Something that the owner of a node should know. The rules are in `alerts/rules.ts`. */
export type AlertView = z.infer<typeof AlertSchema>

/** What `swarm status` and `swarm start` print. */
export type NodeStatus = z.infer<typeof StatusSchema>

/** What this node offers. `settings.runtimeMissing` says why it offers nothing, or is empty. */
export type ProviderView = z.infer<typeof ProviderSchema>

/** A provider that a query found, with the advert that it signed. */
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
  /** When the machine takes jobs, as the setting `hours` has it. */
  hours?: string
  dataHosts?: string[]
}

/** A job that ran on this machine. */
export type HostedView = z.infer<typeof HostedSchema>
export type ContactedView = z.infer<typeof ContactedSchema>

/** Jobs of others on this machine: one of them, or all of some requesters. */
export type JobsToEnd = { job: JobId } | { requesters: readonly PeerId[] }

/** A running node as a provider. */
export interface Provider {
  view(): ProviderView
  set(patch: ProviderPatch): Promise<ProviderView>
  /** The hosts that this node has contacted for jobs in this time. */
  contactedHosts(fromAt: number, toAt: number): Promise<ContactedView[]>
  /**
   * Takes no new jobs for this time, also after a restart of the node; without `forMs`, until `resume`. Jobs that run go on,
   * or with `now` are asked to save their work and end.
   */
  pause(options?: { forMs?: number; now?: boolean }): ProviderView
  /** Ends a pause or a drain. */
  resume(): ProviderView
  /**
   * Takes no new work, and resolves with true when no lease is left. Leases that remain after `deadlineMs` are ended; a later
   * call can move that deadline. Resolves with false if the node was told to offer again meanwhile. Replicas of this
   * node's services never finish, so they are ended once nothing else runs.
   */
  drain(options?: { deadlineMs?: number; signal?: AbortSignal }): Promise<boolean>
  /** Jobs of the last days that this machine could have run, had it cost less. */
  missed(days: number): Promise<Missed>
  /** How busy this machine's GPUs, cores and memory are and were in the last day, whoever uses them. */
  usage(): UsageMeter[]
  /** What has run on this machine and ended in this time, the oldest first. */
  history(fromAt: number, toAt: number): Promise<HostedView[]>
  /**
   * Asks the jobs of others to end that are named by an id or by their requesters; they may save their work first. Returns them.
   * Throws ERR_JOB_UNKNOWN if a job with this id does not run here.
   */
  endJobs(which: JobsToEnd): LeaseView[]
  /** Ends the leases of this provider at once, as a second Ctrl+C does. Resolves when their outputs are packed. */
  endLeases(): Promise<void>
  /** Shortens grace periods and downloads so that a node which stops now has closed within this time. */
  limitShutdown(withinMs: number): void
}

/** A running node, made by `createNode`. Once it closes, its methods reject with ERR_NODE_STOPPING. */
export interface SwarmNode {
  readonly peer: PeerId
  status(installedFreshMs?: number): Promise<NodeStatus>
  peers(): PeerView[]
  /**
   * Searches for providers as a job does. `limit` is 32 by default. `known` adds what earlier jobs have shown, and `measure`
   * measures their GPUs first.
   */
  providers(
    needs: Requirements,
    options?: { limit?: number; signal?: AbortSignal; known?: boolean; measure?: boolean }
  ): Promise<ProviderQueryResult>

  /** What to expect of a run, by earlier ones, before anybody is asked. */
  forecast(intended: IntendedRun): Promise<Forecast>

  /** Packs, journals and offers a job. Once this resolves, the job survives a crash of this node. */
  submit(job: JobSubmission, signal?: AbortSignal): Promise<SubmittedJob>
  /** The job with this id, or the latest with this name. Undefined if there is none. */
  findNamed(word: string): Promise<JobId | undefined>
  /** The name under which jobs get a container image as it is now, whatever its tag means later. Rejects with ImageError. */
  pinImage(asked: string): Promise<string>
  /** The same for packages of Debian. Rejects with PackageError. */
  pinPackages(asked: string): Promise<string>
  /** What the providers that fit ask now. Only `audience` is asked, unless it is undefined. Empty if none answers. */
  quote(
    job: QuotedJob & Pick<JobSubmission, 'only' | 'origin'>,
    audience: readonly PeerId[] | undefined
  ): Promise<PriceRange[]>
  /** Jobs that have not ended, and those that ended a short while ago. `listJobs` knows the older ones too. */
  jobs(): JobView[]
  /** One of `jobs()`. Throws ERR_JOB_UNKNOWN. */
  job(job: JobId): JobView
  /** Any job that this node ever had and still remembers. Rejects with ERR_JOB_UNKNOWN. */
  findJob(job: JobId): Promise<JobView>
  /** Finds jobs of any age, the newest first. Without `limit`: the newest 1,000, and all of the last 7 days. */
  listJobs(query?: JobQuery): Promise<JobPage>
  /** How a job was asked for. Rejects with ERR_JOB_UNKNOWN if that is not known. */
  submission(job: JobId): Promise<EarlierSubmission>
  /** Returns those of the `valueHash`es that stand for values of the job's variables. Only the node's owner may ask. */
  matchVariables(job: JobId, hashes: readonly string[]): Promise<string[]>
  story(job: JobId): Promise<JobEventHistory>
  /** All events of a job in this node's log, oldest first. Other nodes are not asked. */
  history(job: JobId): Promise<LogEvent[]>
  /** Reads from `offset`; with `follow`, until the log is complete. A dropped connection causes no gap and no repetition. With `marks`, those around stderr stay in it. */
  logs(
    job: JobId,
    options?: { follow?: boolean; offset?: number; marks?: boolean; signal?: AbortSignal }
  ): AsyncIterable<LogChunk>
  stop(job: JobId): Promise<void>
  confirm(job: JobId, accept: boolean): Promise<void>
  /** Confirms every plan that a waiting job gets, also after a restart. */
  acceptPlans(job: JobId): Promise<void>
  /**
   * Another provider takes the place of this one, which is a member's name or peer id. Without `now`, that waits until the
   * program has stored something.
   */
  replaceProvider(job: JobId, provider: string, now: boolean): Promise<void>
  /** Resolves when the job reaches the phase `until` or a later one. Default: `ended`. */
  wait(job: JobId, options?: { until?: 'planned' | 'running' | 'ended'; signal?: AbortSignal }): Promise<JobView>
  /** Does not wait: throws ERR_JOB_NOT_ENDED while the job runs. `output` unpacks the result once more into another folder. */
  result(job: JobId, options?: ResultOptions): Promise<JobResult>
  /** Starts Ray's dashboard on the job's head if it is not up yet. */
  dashboard(job: JobId): Promise<DashboardTunnel>
  /** Opens a shell in a running job, or a connection to its SSH server. Rejects with ERR_NOT_ATTACHED and what to do. */
  attach(job: JobId, target: AttachTarget): Promise<Attachment>
  /** The JupyterLab of a job of `swarm notebook`. Waits until it has started. Rejects as `openPort` does. */
  notebook(job: JobId): Promise<DashboardTunnel>
  /**
   * Opens a TCP connection to a port inside a running job, on loopback or at the provider's address in the job's network.
   * Waits up to 10 s for a program that does not listen yet. Rejects with ERR_JOB_NOT_RUNNING, or with ERR_NO_PORT and what
   * to do.
   */
  openPort(job: JobId, target: PortTarget): Promise<Duplex>

  /** Results of this provider were wrong. For some days, jobs go there last. */
  foundWrong(provider: PeerId): void

  /** Data sets of this machine that jobs read by name. */
  readonly data: DataNode
  /** Which providers have had its jobs and datasets. */
  readonly audit: AuditNode
  readonly trust: TrustNode
  readonly volumes: VolumesNode
  readonly datasetRules: DatasetRules
  readonly costs: WorkloadCosts
  readonly limit: MonthlyLimit
  /** This node's own machines, its friends' and those of its private network. */
  readonly machines: { list: () => Promise<MachineView[]>; forget: (peer: PeerId) => Promise<void> }

  /** Invitations to services, and the connections that they allow. */
  readonly invited: Pick<Invited, 'invite' | 'read' | 'connect' | 'onConnection'>

  /** Friends and bans. */
  /** What the maintainers of this node's network have signed. */
  readonly maintainers: Pick<Maintainers, 'pack' | 'publish'>
  readonly people: Pick<
    PeopleNode,
    | 'view'
    | 'invite'
    | 'join'
    | 'removeFriend'
    | 'ban'
    | 'unban'
    | 'own'
    | 'setOwn'
    | 'only'
    | 'checkRule'
    | 'relationOf'
    | 'contacts'
    | 'parties'
  >
  /** Keys with which fresh machines, such as those of a CI, use the machines of friends. */
  readonly projects: Pick<ProjectNode, 'view' | 'add' | 'remove'>
  /** Tokens with which fresh machines join as this node's providers. */
  readonly tokens: Pick<TokenNode, 'view' | 'create' | 'revoke'>
  /** The images and machines that `--only attested` accepts. */
  readonly attestation: Pick<Attestation, 'view' | 'addImage' | 'addMachine' | 'remove'>
  readonly ownerLink: Pick<OwnerLink, 'refused' | 'view' | 'whyNoAdmission'>
  readonly wallet: Pick<Wallet, 'info' | 'claims' | 'view' | 'setup' | 'claim' | 'withdraw' | 'send'>

  readonly bills: Pick<Bills, 'statement' | 'statements' | 'check' | 'mark' | 'earnings'>
  receipts(query?: ReceiptQuery): AsyncIterable<ReceiptView>
  verifyReceipt(bytes: Uint8Array): ReceiptVerdict

  /** What this node offers to others, and the jobs of others on it. */
  readonly provider: Provider

  /** Adds an event to this node's log. */
  noteEvent(event: SwarmEvent): void
  /** Live events, after the recent ones since `sinceAt`. Ends with the node or the signal. */
  events(options?: { job?: JobId; sinceAt?: number; signal?: AbortSignal }): AsyncIterable<LogEvent>
  /** Metrics in Prometheus' text format. */
  metrics(): Promise<string>
  /** A consistent snapshot of the store, for a backup. */
  dumpStore(): AsyncIterable<Uint8Array>
  /** Withdraws the node's advert, then takes its parts down in reverse order. Later calls return the same promise. */
  close(): Promise<void>
  /** Resolves when the node is closed. Rejects if it failed on its own, for example because its journal cannot be written. */
  readonly closed: Promise<void>
}
