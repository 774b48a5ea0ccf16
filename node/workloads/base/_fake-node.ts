/** A node double whose jobs are HTTP servers in this process. Ports of jobs lead to them. */
import type { PriceRange } from '../../../protocol/payment/prices.ts'
import type { WorkerLease } from '../../../protocol/map/yielding.ts'
import { once } from 'node:events'
import { createServer, type RequestListener, type Server } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { type Duplex, duplexPair } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import { ServiceInvitations } from '../../jobs/invitations/invited.ts'
import type { JobResult, JobSubmission, JobView, PortTarget } from '../../jobs/job.ts'
import { createIdentity, createVerify } from '../../network/p2p/identity.ts'
import { TransferError, type TransferErrorCode } from '../../files/transfer/errors.ts'
import type { ReplicaNode } from './replicas/replica.ts'
import { NO_DATASET_RULES, NO_SECRET_RULES } from '../../jobs/_no-dataset-rules.ts'
import { NO_COSTS } from '../../jobs/costs/_no-costs.ts'

/** Answers like an engine, and tells in `x-replica` which replica it is. */
export type Program = (job: string, submission: JobSubmission) => RequestListener

const nodes = new Map<PeerId, FakeNode>()

interface Running {
  server: Server
  port: number
  ended: PromiseWithResolvers<void>
}

export class FakeNode implements ReplicaNode {
  readonly views = new Map<string, JobView>()
  readonly submitted: JobSubmission[] = []
  readonly identity = createIdentity()
  readonly banned = new Set<PeerId>()
  /** Reaches all fake nodes of this process. */
  readonly invited = new ServiceInvitations({
    network: 'fake',
    p2p: { self: this.identity.peer, addrs: () => [], learn: () => {} },
    client: { service: async (peer, key, signal) => await this.#visit(peer, key, signal) },
    isBanned: (peer) => this.banned.has(peer),
    sign: this.identity.sign,
    verify: createVerify()
  })
  costs = NO_COSTS
  datasetRules = NO_DATASET_RULES
  secrets = NO_SECRET_RULES
  readonly noted: SwarmEvent[] = []
  /** Its hub has one commit of each model. */
  readonly pinImage = async (asked: string): Promise<string> => `${asked}@sha256:${'c0'.repeat(32)}`
  /** What a submission is told. */
  prices: PriceRange[] = []
  readonly quote = async (): Promise<PriceRange[]> => this.prices
  readonly pinPackages = async (asked: string): Promise<string> => `${asked}@${'c0'.repeat(32)}`
  readonly data = {
    pin: async (address: string) => `${address}@${'c0'.repeat(20)}`,
    pinUrl: async () => ({}),
    pinFiles: async () => 'c0'.repeat(32),
    copyFiles: async () => undefined,
    resultPins: { reserve: async () => '', reserved: async () => [], once: async () => ({}) },
    commitOf: async (): Promise<string> => 'c0'.repeat(20),
    describe: async () => undefined
  }
  /** What each provider asks for a GPU hour, in millionths of a credit. */
  priceMicro = 0
  /** Makes that a price in a currency. */
  payment: { currency: string } | undefined
  /** How many providers its jobs find, and why these do not take them. */
  funnel: JobView['funnel'] = { seen: 1, matched: 1, asked: 1, answered: 1, bids: 1, refusals: [] }
  /** All providers are busy, so jobs wait until they are stopped. */
  isBusy = false
  /** For so many jobs the providers have room. Further ones wait until they are stopped. */
  room = Infinity
  /** Jobs take their time to end after they were stopped. */
  isSlow = false
  /** With what providers refuse connections. */
  refusal: TransferErrorCode | undefined
  /** Jobs whose providers cannot be reached. */
  readonly away = new Set<string>()
  /** Jobs whose providers are no longer attested. */
  readonly unattested = new Set<string>()
  /** False if their verdicts have merely expired. */
  isRevoked = true
  unattestedMembers: ReplicaNode['unattestedMembers'] = (job) =>
    this.unattested.has(job) ? [{ name: 'rack', isRevoked: this.isRevoked }] : []
  contestedLease = (_job: string): WorkerLease | undefined => undefined
  nextAt = (_job: string): PeerId[] => []
  readonly #running = new Map<string, Running>()
  #stopping = Promise.withResolvers<never>()
  #program: Program

  constructor(program: Program) {
    this.#program = program
    nodes.set(this.identity.peer, this)
    this.start()
  }

  /** Jobs that run. */
  get running(): string[] {
    return [...this.#running.keys()]
  }

  jobs(): JobView[] {
    return [...this.views.values()]
  }

  job(job: string): JobView {
    return this.views.get(job) as JobView
  }

  async findJob(job: string): Promise<JobView> {
    return this.job(job)
  }

  async findAwaited(job: string): Promise<JobView> {
    return await this.findJob(job)
  }

  async findNamed(word: string): Promise<string | undefined> {
    return this.jobs().findLast(({ job, name }) => job === word || name === word)?.job
  }

  async result(job: string): Promise<JobResult> {
    throw new Error(`${job} has no result`)
  }

  noteEvent(event: SwarmEvent): void {
    this.noted.push(event)
  }

  /** The owner of the job's provider wants it to leave. */
  askToLeave(job: string): void {
    const view = this.job(job)
    this.views.set(job, { ...view, members: view.members.map((member) => ({ ...member, leavesAt: Date.now() })) })
  }

  async submit(submission: JobSubmission) {
    await Promise.race([this.#stopping.promise, Promise.resolve()])
    this.submitted.push(submission)
    const job = `j-${this.submitted.length}`
    const server = createServer(this.#program(job, submission)).listen(0, '127.0.0.1')
    await once(server, 'listening')
    this.#running.set(job, { server, port: Number(submission.env['PORT']), ended: Promise.withResolvers() })
    const isBusy = this.isBusy || this.jobs().filter(({ phase }) => phase === 'running').length >= this.room
    const units = [{ unit: 'cpu:0' }]
    const provider = { name: `provider-${this.submitted.length}`, roles: ['driver'] }
    const members = [{ ...provider, units, priceMicroPerGpuHour: this.priceMicro, payment: this.payment }]
    const { output, name } = submission
    this.views.set(job, {
      job,
      name,
      output,
      phase: isBusy ? 'waiting' : 'running',
      submittedAt: Date.now(),
      startedAt: Date.now(),
      members,
      funnel: isBusy ? { ...this.funnel, refusals: [{ code: 'busy', count: 1, example: '' }] } : this.funnel
    } as unknown as JobView)
    return { job, archive: { sha256: '', sizeBytes: 0, files: 1, leftOut: [] } }
  }

  async wait(
    job: string,
    { until = 'ended', signal }: { until?: string; signal?: AbortSignal } = {}
  ): Promise<JobView> {
    signal?.throwIfAborted()
    const running = this.#running.get(job)
    if ((until === 'ended' || this.job(job).phase === 'waiting') && running !== undefined) {
      const left = Promise.withResolvers<never>()
      signal?.addEventListener('abort', () => left.reject(new Error('left')), { once: true })
      await Promise.race([running.ended.promise, left.promise, this.#stopping.promise])
    }
    return this.views.get(job) as JobView
  }

  async openPort(job: string, { port }: PortTarget): Promise<Duplex> {
    const running = this.#running.get(job)
    if (running?.port !== port) throw new Error(`nothing is listening on port ${port} in ${job}`)
    const refusal = this.away.has(job) ? 'unreachable' : this.refusal
    if (refusal !== undefined)
      throw new NodeError(NodeErrorCode.noPort, `the provider refuses: ${refusal}`, {
        cause: new TransferError(refusal, '')
      })
    const socket = connect((running.server.address() as AddressInfo).port, '127.0.0.1')
    await once(socket, 'connect')
    return socket
  }

  async stop(job: string): Promise<void> {
    if (this.isSlow) this.views.set(job, { ...this.job(job), isStopping: true })
    else this.end(job, 'stopped')
  }

  /** The node starts again after `leave`. */
  start(): void {
    this.#stopping = Promise.withResolvers()
    this.#stopping.promise.catch(() => {})
  }

  /** The node ends, and its jobs go on. */
  leave(): void {
    this.#stopping.reject(new NodeError(NodeErrorCode.stopping, 'this node is stopping'))
  }

  /** Ends a job, and cuts its connections. */
  end(job: string, cause: string, lastLine = '', detail = ''): void {
    const running = this.#running.get(job)
    if (running === undefined) return
    this.#running.delete(job)
    running.server.closeAllConnections()
    running.server.close()
    const outcome = { cause, exitCode: 1, signal: '', peer: '', detail, lastLines: [lastLine] }
    this.views.set(job, { ...this.views.get(job), phase: 'ended', outcome } as unknown as JobView)
    running.ended.resolve()
  }

  /** As a laptop that sleeps: its guests' connections stay open, and nothing arrives. */
  isAsleep = false

  async #visit(peer: PeerId, key: string, signal?: AbortSignal): Promise<Duplex> {
    const other = nodes.get(peer)
    if (other === undefined) throw new Error('no route')
    if (other.isAsleep) await delay(60_000, undefined, { signal })
    const take = await other.invited.admit(key, this.identity.peer)
    const [near, nearLink] = duplexPair()
    const [farLink, far] = duplexPair()
    for (const [from, to, end] of [
      [nearLink, farLink, near],
      [farLink, nearLink, far]
    ] as const) {
      from.on('data', (chunk) => other.isAsleep || to.write(chunk)).on('error', () => {})
      for (const event of ['finish', 'close']) end.once(event, () => other.isAsleep || to.end())
    }
    take(far)
    return near
  }

  close(): void {
    nodes.delete(this.identity.peer)
    for (const job of this.running) this.end(job, 'stopped')
  }
}
