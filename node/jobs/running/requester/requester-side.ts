/** The requester role of a running node: manages its jobs from submission to result. */
import type { PriceRange } from '../../../../protocol/payment/prices.ts'
import { contestedLease } from '../../../../protocol/requester/running/contention.ts'
import { nextAt } from '../../../../protocol/requester/queues.ts'
import type { WorkerLease } from '../../../../protocol/map/yielding.ts'
import { quote, type QuotedJob } from '../../prices/quote.ts'
import type { Duplex } from 'node:stream'
import { ownValue } from '../../../../protocol/own-value.ts'
import type { JobId, PeerId, Requirements } from '../../../../protocol/messages/messages.ts'
import type { AudienceRule, JobSpec } from '../../../../protocol/job-spec.ts'
import type { PeerState } from '../../../../protocol/peer.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { unlessAborted } from '../../../core/shared-work.ts'
import type { DataNode } from '../../../files/data/data-node.ts'
import * as Job from '../../job.ts'
import type { ProviderQueryResult, MapSource } from '../../node.ts'
import { withVerdict } from '../../hazards.ts'
import { packageChanges } from '../../package-changes.ts'
import { rulesOfJob, withTypedRule } from '../../people/audience-rules.ts'
import { MembersError } from '../../members/errors.ts'
import { listJobs } from '../../history/pages.ts'
import { FailedProviders } from '../../history/past-failures.ts'
import { PastRuns } from '../../history/past-runs.ts'
import { forecastOf } from './forecast.ts'
import { openDashboard } from './dashboard.ts'
import { earlierSubmission, matchingValues } from './job-inputs.ts'
import { type LogOptions, readLog } from './logs.ts'
import { openNotebook } from './notebook.ts'
import type { NodeParts } from '../parts.ts'
import { attachTo, JobPorts } from './ports.ts'
import { memberToReplace } from './replacement.ts'
import { EarlierJobs } from './earlier-jobs.ts'
import { findProviders, fitsOnlyArm, type ProviderSearch } from './provider-search.ts'
import { jobResult } from './results/results.ts'
import { trackStoredResult } from './results/stored-result.ts'
import { type FoundJob, jobEventHistory } from './event-history.ts'
import { SecretGuard } from '../../secrets/guard.ts'
import { Submitter } from './submitter.ts'
import { expectedTimeLimit, type TimeLimit } from '../time-limit.ts'
import { jobView } from '../views.ts'
import type { DatasetRules } from '../../dataset-rules.ts'
import { DatasetGuard } from './dataset-guard.ts'
import { Lineage } from './lineage.ts'
import { isInAudience, lacksAttestation, needsAttested } from '../../../../protocol/requester/audience.ts'
import { gangOf, type Job as ProtocolJob } from '../../../../protocol/requester/job.ts'
import { JobState } from '../../../../protocol/requester/job-states.ts'
import { wasInterrupted } from '../../../../protocol/requester/outcome.ts'
import { rulesOf } from '../../../../protocol/requester/state.ts'
import { uploadAgain } from './buckets.ts'
import type { WorkloadCosts } from '../../costs/ledger.ts'
import { extendTerm, extendWait } from './extension.ts'
import { mayBeMultiNode } from '../../fields/size.ts'

/** Orders phases by progress. `JobPhase` lists them in order, except for `waiting`. */
function phaseIndex(phase: Job.JobPhase): number {
  return phase === Job.JobPhase.waiting ? -1 : Object.values(Job.JobPhase).indexOf(phase)
}

/** The number of recent jobs that a forecast searches for earlier runs. */
const JOBS_COMPARED = 500

/** Implements the job methods of `SwarmNode`. `RunningNode` adds the rest. */
export class RequesterSide {
  readonly data: DataNode
  readonly secrets: SecretGuard
  readonly datasetRules: DatasetRules
  readonly costs: WorkloadCosts
  protected readonly parts: NodeParts
  readonly #pastRuns: PastRuns
  readonly #failedProviders: FailedProviders
  readonly #ports: JobPorts
  readonly #earlierJobs: EarlierJobs
  readonly #lineage: Lineage
  readonly #submitter: Submitter

  constructor(parts: NodeParts) {
    this.parts = parts
    this.data = parts.data
    this.costs = parts.costLedger.forWorkloads(
      () => this.#state.requester,
      () => parts.clock.wallMs()
    )
    this.#lineage = new Lineage(parts)
    this.secrets = new SecretGuard({ parts, rulesOf: this.#rulesOf })
    this.datasetRules = new DatasetGuard({
      parts,
      node: this,
      lineage: this.#lineage,
      secrets: this.secrets,
      rulesOf: this.#rulesOf
    })
    this.#pastRuns = new PastRuns(parts.history)
    this.#failedProviders = new FailedProviders(parts.history)
    this.#ports = new JobPorts({
      untilRunning: async (job, signal) => await this.wait(job, { until: 'running', signal }),
      client: parts.client,
      emit: (event) => parts.events.emit(event)
    })
    this.#earlierJobs = new EarlierJobs({
      history: parts.history,
      library: parts.library,
      isDeletionPending: (job) => this.parts.trail.pending.has(job),
      listJobs: async (query) => await this.listJobs(query),
      find: async (job) => await this.#find(job),
      ended: async (job, signal) => await this.wait(job, signal === undefined ? {} : { signal })
    })
    this.#submitter = new Submitter({
      parts,
      node: this,
      earlier: this.#earlierJobs,
      lineage: this.#lineage,
      secrets: this.secrets,
      rulesOf: this.#rulesOf,
      needsArm: this.#needsArm,
      beforeOffer: async (spec) => await this.#reportProviderHistory(spec)
    })
    const unsubscribe = parts.events.subscribe(({ event, job = '' }) => {
      if (event === 'job:planned') queueMicrotask(() => this.#confirmIfAccepted(job))
      const ended = event === 'job:ended' ? this.#state.requester.jobs[job] : undefined
      if (ended !== undefined) this.#failedProviders.note(ended)
      // A job that splits a model across providers uses newly measured links to estimate its speed and plan its next
      // attempt.
      if (event === 'network:path' && this.#state.requester.jobs[job]?.spec.split !== undefined) this.#reportLinks()
    })
    parts.stopping.signal.addEventListener('abort', unsubscribe, { once: true })
  }

  #reportLinks(): void {
    const { interpreter, links, clock } = this.parts
    interpreter.report({ type: 'pastLinks', links: links.all(clock.wallMs()) })
  }

  get #state(): PeerState {
    return this.parts.interpreter.state
  }

  async submit(submission: Job.JobSubmission, signal?: AbortSignal): Promise<Job.SubmittedJob> {
    return await this.#submitter.submit(submission, signal)
  }

  async preview(submission: Job.JobSubmission, signal?: AbortSignal): Promise<Job.EarlierSubmission> {
    return await this.#submitter.preview(submission, signal)
  }

  /** Resumes the jobs that wait for other jobs. Call this once the node is running. */
  resumeDeferred(): void {
    this.#submitter.resumeDeferred()
  }

  /** Reports this node's history with providers to the state machine, which uses it to rank a job's bids. */
  async #reportProviderHistory({ needs, split }: JobSpec): Promise<void> {
    const { interpreter, people, proofs, measured, clock } = this.parts
    const failed = await this.#failedProviders.all(this.#state.requester, clock.wallMs())
    // Leasing a unit twice at once (`proofs`), a false GPU claim and wrong results (`measured.bad`) also count as
    // failures.
    const misbehaving = [...proofs.all.map(({ peer }) => peer), ...measured.bad].map((peer) => [peer, clock.wallMs()])
    interpreter.report({ type: 'pastFailures', failures: { ...failed, ...Object.fromEntries(misbehaving) } })
    if (mayBeMultiNode(needs) || split !== undefined) this.#reportLinks()
    interpreter.report({ type: 'pastRuns', runs: await this.#pastRuns.all(this.#state.requester) })
    interpreter.report({ type: 'contacts', contacts: people.contacts })
    this.reportNetworkSize()
  }

  /** Returns the rules that restrict which providers a job may use. */
  readonly #rulesOf = (job: Pick<Job.JobSubmission, 'only' | 'datasets' | 'origin'>): AudienceRule[] => {
    const { people, self, config } = this.parts
    const isProvider = config.offer && this.#state.provider.live.settings?.runtimeMissing === ''
    this.parts.ownerLink.checkMaySubmit()
    // A workload waits instead, since a removal can be undone.
    const { isSelfRemoved, membership } = this.parts.managed
    if (isSelfRemoved && !isProvider && job.origin === undefined) throw new MembersError(membership?.problem ?? '')
    const { contacts, only: setting, defaultRule, resolve } = people
    const rules = rulesOfJob(job, { contacts, setting, defaultRule, self, isProvider, resolve })
    people.bindRules(rules)
    return rules
  }

  async forecast(intended: Job.IntendedRun): Promise<Job.Forecast> {
    this.parts.stopping.signal.throwIfAborted()
    const [{ jobs }, runs] = await Promise.all([
      this.listJobs({ limit: JOBS_COMPARED }),
      this.#pastRuns.byJob(this.#state.requester)
    ])
    return forecastOf(intended, jobs, runs)
  }

  useMaps(maps: MapSource): void {
    this.#earlierJobs.maps.use(maps)
  }

  async findAwaited(job: JobId): Promise<Job.JobView> {
    return await this.#earlierJobs.awaited(job)
  }

  async findNamed(nameOrId: string): Promise<JobId | undefined> {
    return await this.#earlierJobs.named(nameOrId)
  }

  async pinImage(image: string, job: Job.Placement = {}, earlier = ''): Promise<string> {
    this.parts.stopping.signal.throwIfAborted()
    return await this.parts.ownImages.pin(image, async (host, { x64, arm64 }) => {
      // A pin keeps the digest of an index only for the x86-64 variant.
      if (earlier === image || earlier.endsWith(x64)) return false
      return earlier.endsWith(arm64) || (await this.#needsArm(job, host))
    })
  }

  readonly #needsArm = async (
    job: Job.Placement,
    host: string,
    signal = this.parts.stopping.signal
  ): Promise<boolean> => {
    const { people, tokens, machines } = this.parts
    const rules = this.#rulesOf(job)
    const { audience } = await this.datasetRules.check(job)
    const isAllowed = (peer: PeerId): boolean =>
      !tokens.isGone(peer) && isInAudience(people.contacts, rules, peer) && audience?.includes(peer) !== false
    const adverts = [...((await unlessAborted(machines.adverts.find(), signal)) ?? [])]
    const allowed = adverts.flatMap(([peer, advert]) => (isAllowed(peer) ? advert : []))
    return fitsOnlyArm(allowed, job.needs, host)
  }

  async pinPackages(packages: string): Promise<string> {
    this.parts.stopping.signal.throwIfAborted()
    return (await this.parts.ownImages.resolvePackages(packages)).asked
  }

  async quote(
    job: QuotedJob & Pick<Job.JobSubmission, 'only' | 'origin'>,
    audience: readonly PeerId[] | undefined
  ): Promise<PriceRange[]> {
    this.parts.stopping.signal.throwIfAborted()
    const { priceInquiries: inquiries } = this.parts
    const only = this.#rulesOf(withTypedRule(job, this.parts.people))
    return await quote(job, { inquiries, state: this.#state.requester, only, audience })
  }

  timeLimit(termMs: number, audience: readonly PeerId[] | undefined): TimeLimit {
    return expectedTimeLimit(this.#state.requester, { termMs, audience }, this.parts.managed.roll?.limits)
  }

  async providers(needs: Requirements, options: ProviderSearch = {}): Promise<ProviderQueryResult> {
    this.parts.stopping.signal.throwIfAborted()
    return await findProviders(this.parts, this.#pastRuns, needs, options)
  }

  /**
   * Offers include the network's size, so that in a large network only some of the nodes that receive an offer respond.
   */
  reportNetworkSize(): void {
    const { interpreter, p2p } = this.parts
    interpreter.report({ type: 'networkSize', nodes: p2p.networkNodes() })
  }

  contestedLease(job: JobId): WorkerLease | undefined {
    return contestedLease(this.#state.requester, job)
  }

  nextAt(job: JobId): PeerId[] {
    return nextAt(this.#state.requester, job)
  }

  unattestedMembers(id: JobId): Array<{ name: string; isRevoked: boolean }> {
    const { requester } = this.#state
    const job = requester.jobs[id]
    const rules = job && rulesOf(requester, job)
    if (job === undefined || rules === undefined || !needsAttested(requester.contacts, rules)) return []
    // The scheduler must learn of an expired verdict now, or it could place a replacement on the same machine.
    this.parts.attestation.sweep()
    const { contacts } = this.parts.people
    return (gangOf(job)?.members ?? [])
      .filter(({ peer }) => lacksAttestation(contacts, rules, peer))
      .map(({ peer, name }) => ({ name, isRevoked: this.parts.attestation.isRevoked(peer) }))
  }

  /** Marks a provider as having returned wrong results. See `SwarmNode.foundWrong`. */
  foundWrong(provider: PeerId): void {
    this.parts.measured.foundWrong(provider)
  }

  jobs(): Job.JobView[] {
    return this.#viewsOf(Object.values(this.#state.requester.jobs))
  }

  /** The jobs that have not ended. The state may hold thousands of others, whose views take long to build. */
  protected activeJobs(): Job.JobView[] {
    return this.#viewsOf(Object.values(this.#state.requester.jobs).filter(({ state }) => state !== JobState.ended))
  }

  /** The newest first. */
  #viewsOf(jobs: readonly ProtocolJob[]): Job.JobView[] {
    return jobs.map(({ job }) => this.job(job)).sort((a, b) => b.submittedAt - a.submittedAt)
  }

  job(job: JobId): Job.JobView {
    const found = ownValue(this.#state.requester.jobs, job)
    if (found === undefined)
      throw new NodeError(NodeErrorCode.jobUnknown, `this node has no job ${job}; \`swarm job list\` shows its jobs`)
    const { files, clock, managed } = this.parts
    return this.#withConfirmation(jobView(this.#state, found, files.get(job), clock.wallMs(), managed.roll?.limits))
  }

  #withConfirmation(view: Job.JobView): Job.JobView {
    const isBeforeCommit = phaseIndex(view.phase) <= phaseIndex(Job.JobPhase.planned)
    const requiresConfirmation = isBeforeCommit && this.#state.requester.jobs[view.job]?.spec.confirm === true
    return requiresConfirmation && !this.parts.files.acceptsPlans(view.job)
      ? { ...view, needsConfirmation: true }
      : view
  }

  async findJob(job: JobId): Promise<Job.JobView> {
    return (await this.#find(job)).view
  }

  async listJobs(query: Job.JobQuery = {}): Promise<Job.JobPage> {
    return await listJobs(this.jobs(), this.parts.history, query)
  }

  /** Finds a job in the state, or else in the history. */
  async #find(job: JobId): Promise<FoundJob> {
    const isRecent = Object.hasOwn(this.#state.requester.jobs, job)
    const past = isRecent ? undefined : await this.parts.history.get(job)
    if (past !== undefined) return { view: past.view, record: past.record, isPast: true }
    return { view: this.job(job), record: this.parts.files.get(job), isPast: false }
  }

  async submission(job: JobId): Promise<Job.EarlierSubmission> {
    return earlierSubmission(await this.#find(job))
  }

  async matchVariables(job: JobId, hashes: readonly string[]): Promise<string[]> {
    return matchingValues(await this.#find(job), hashes, this.parts.identity.privateKey.raw)
  }

  /** Returns the job's event history. */
  async story(job: JobId): Promise<Job.JobEventHistory> {
    return await jobEventHistory(await this.#find(job), this.parts)
  }

  async *logs(job: JobId, options: LogOptions = {}): AsyncGenerator<Job.LogChunk> {
    yield* readLog(await this.#find(job), this.parts.files, options)
  }

  async stop(job: JobId): Promise<void> {
    if ((await this.findJob(job)).phase === 'ended')
      throw new NodeError(NodeErrorCode.jobNotRunning, `job ${job} has already ended`)
    this.parts.interpreter.input({ type: 'command', command: { type: 'stopJob', job } })
    await this.parts.interpreter.written()
  }

  async extendWait(job: JobId, waitMs: number): Promise<void> {
    await this.findJob(job)
    await extendWait(this.parts, job, waitMs)
  }

  async extendTerm(job: JobId, termMs: number): Promise<void> {
    await this.findJob(job)
    await extendTerm(this.parts, job, termMs)
  }

  async confirm(job: JobId, accept: boolean): Promise<void> {
    const { phase } = await this.findJob(job)
    if (phase !== 'planned')
      throw new NodeError(NodeErrorCode.notConfirmable, `job ${job} is not waiting for confirmation: it is ${phase}`)
    this.parts.interpreter.input({ type: 'command', command: { type: 'confirmPlan', job, accept } })
    await this.parts.interpreter.written()
  }

  async acceptPlans(job: JobId): Promise<void> {
    if ((await this.findJob(job)).phase === 'ended')
      throw new NodeError(NodeErrorCode.jobNotRunning, `job ${job} has already ended`)
    await this.parts.files.acceptPlans(job)
    this.#confirmIfAccepted(job)
  }

  /** Has no effect on a job without a plan that awaits confirmation. */
  #confirmIfAccepted(job: JobId): void {
    const { files, interpreter, stopping } = this.parts
    if (stopping.signal.aborted || this.#state.requester.jobs[job]?.state !== 'planned' || !files.acceptsPlans(job))
      return
    interpreter.input({ type: 'command', command: { type: 'confirmPlan', job, accept: true } })
  }

  async replaceProvider(job: JobId, provider: string, now: boolean): Promise<void> {
    await this.findJob(job)
    const jobState = this.#state.requester.jobs[job]
    if (jobState === undefined) throw new NodeError(NodeErrorCode.jobNotRunning, `job ${job} has already ended`)
    const maxRestarts = jobState.spec.maxRestarts ?? this.parts.config.restarts
    const effectiveJob = {
      ...jobState,
      spec: { ...jobState.spec, maxRestarts, only: rulesOf(this.#state.requester, jobState) }
    }
    const peer = await memberToReplace(
      effectiveJob,
      provider,
      this.parts.people.contacts,
      async (needs, limit) => await this.providers(needs, { limit })
    )
    this.parts.interpreter.input({ type: 'command', command: { type: 'replaceMember', job, peer, now } })
    await this.parts.interpreter.written()
  }

  async wait(
    job: JobId,
    { until = 'ended', signal }: { until?: 'planned' | 'running' | 'ended'; signal?: AbortSignal } = {}
  ): Promise<Job.JobView> {
    this.parts.stopping.signal.throwIfAborted()
    const found = await this.#find(job)
    if (found.isPast) return found.view
    const reached = await this.parts.waiters.until(() => {
      const view = this.job(job)
      return phaseIndex(view.phase) >= phaseIndex(until) ? view : undefined
    }, signal)
    // Return only once the state is durable and its events are in the log.
    await this.parts.interpreter.written()
    return reached
  }

  async result(job: JobId, options: Job.ResultOptions = {}): Promise<Job.JobResult> {
    const found = await this.#find(job)
    const outputs = found.record?.unpacked.filter(({ missing, sha256 }) => !missing && sha256 !== '') ?? []
    const mayUseBackup = wasInterrupted(found.view.outcome) || outputs.length < Math.max(1, found.view.members.length)
    if (found.view.phase === 'ended' && mayUseBackup) {
      // The job's end event triggers the restore of its backup, so wait for both.
      await this.parts.interpreter.written()
      await this.parts.backups.settled(job)
    }
    const { view, record } = await this.#find(job)
    if (view.phase !== 'ended' || view.outcome === undefined) {
      throw new NodeError(
        NodeErrorCode.jobNotEnded,
        `job ${job} has not ended: it is ${view.phase}; \`swarm job wait ${job}\` waits for it`
      )
    }
    const { outcome } = view
    const unpackResult = async (folder?: string, projects?: string[]): Promise<Job.JobResult> =>
      await jobResult(view, outcome, record, this.parts, folder, projects)
    const result = await unpackResult(options.output, [options.folder ?? [], record?.origin?.dirs ?? []].flat())
    await this.parts.resultUploads.settled(job)
    const { upload } = this.parts.files.get(job) ?? record ?? {}
    if (options.uploadTo !== undefined) result.upload = await uploadAgain(this.parts, options.uploadTo, unpackResult)
    else if (upload !== undefined && options.output === undefined) result.upload = upload
    if (record !== undefined && options.output !== undefined)
      await this.#lineage.trackCopies(record, [result.log, ...result.providers.flatMap(({ folder }) => folder || [])])
    await trackStoredResult(this.parts.trail, result, options)
    const changes = await packageChanges(this, job)
    return withVerdict(changes.length === 0 ? result : { ...result, packageChanges: changes }, record)
  }

  async attach(job: JobId, target: Job.AttachTarget): Promise<Job.Attachment> {
    this.parts.stopping.signal.throwIfAborted()
    const { client, files, events } = this.parts
    return await attachTo(await this.findJob(job), target, { client, files, emit: (event) => events.emit(event) })
  }

  async openPort(job: JobId, target: Job.PortTarget): Promise<Duplex> {
    this.parts.stopping.signal.throwIfAborted()
    return await this.#ports.open(job, target)
  }

  async notebook(job: JobId): Promise<Job.DashboardTunnel> {
    this.parts.stopping.signal.throwIfAborted()
    return await openNotebook(await this.findJob(job), this.#ports, this.parts.files)
  }

  async dashboard(job: JobId): Promise<Job.DashboardTunnel> {
    return await openDashboard(await this.findJob(job), this.parts.client)
  }
}
