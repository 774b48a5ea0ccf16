/** Forwards ports of this machine into a job until the job ends, also when it starts again on other providers. */
import type * as z from 'zod'
import type { JobId } from '../../../../protocol/messages/messages.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { JobPhase, type JobView } from '../../../jobs/job.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { memberAt } from '../../../jobs/running/requester/ports.ts'
import { type Forward, PortListener } from './listener.ts'
import type { ForwardEventSchema } from '../../schema/forward.ts'

/** What happens to forwarded ports. */
export type ForwardEvent = z.infer<typeof ForwardEventSchema>

type ForwardingNode = Pick<SwarmNode, 'findJob' | 'openPort' | 'events' | 'wait'>

/** The forwarded ports of one caller. They are closed when the caller leaves, which aborts `signal`. */
export class Forwarding {
  #node: ForwardingNode
  #job: JobId
  #listeners: PortListener[] = []
  #closed = new AbortController()
  #queue = Promise.withResolvers<void>()
  #events: ForwardEvent[] = []
  #told = ''

  private constructor(node: ForwardingNode, job: JobId) {
    this.#node = node
    this.#job = job
  }

  /** Listens on all ports. Rejects if the job has ended, or runs and has no such rank. */
  static async open(node: ForwardingNode, job: JobId, forwards: readonly Forward[]): Promise<Forwarding> {
    // What happens while the ports are opened is told too.
    const sinceAt = Date.now()
    const view = await node.findJob(job)
    if (view.phase === JobPhase.ended)
      throw new NodeError(NodeErrorCode.jobNotRunning, `job ${job} has ended: its ports exist only while it runs`)
    // Before a job runs, nobody knows its ranks.
    if (view.phase === JobPhase.running) for (const { rank } of forwards) memberAt(view, rank)
    const forwarding = new Forwarding(node, job)
    try {
      for (const forward of forwards) await forwarding.#listen(forward)
    } catch (error) {
      await forwarding.close()
      throw error
    }
    forwarding.#tellPhase(view)
    void forwarding.#follow(sinceAt)
    return forwarding
  }

  async #listen(forward: Forward): Promise<void> {
    const { port, rank, local: wanted = port } = forward
    const onRefused = (reason: string): void => this.#tell({ type: 'refused', port, rank, reason })
    const listener = await PortListener.open({ ...forward, node: this.#node, job: this.#job, onRefused })
    this.#listeners.push(listener)
    const { local } = listener
    const isOther = wanted !== 0 && wanted !== local
    this.#tell({ type: 'listening', local, port, rank, ...(isOther ? { wanted } : {}) })
  }

  /** Tells where the job runs whenever that changes, and closes everything when it ends. */
  async #follow(sinceAt: number): Promise<void> {
    const { signal } = this.#closed
    const ended = this.#node.wait(this.#job, { until: 'ended', signal }).then(
      () => this.#tell({ type: 'ended' }),
      () => {}
    )
    void ended.then(async () => await this.close())
    try {
      for await (const { event } of this.#node.events({ job: this.#job, sinceAt, signal }))
        if (event.startsWith('job:') || event === 'member:lost') this.#tellPhase(await this.#node.findJob(this.#job))
    } catch {
      // The node is stopping, which `wait` notices too.
    }
  }

  #tellPhase({ phase, attempt, members }: JobView): void {
    if (phase === JobPhase.finishing || phase === JobPhase.ended) return
    const isRunning = phase === JobPhase.running
    const state = isRunning ? `running ${attempt}` : 'waiting'
    if (state === this.#told) return
    this.#told = state
    if (!isRunning) return this.#tell({ type: 'waiting', phase })
    const lead = members.findIndex(({ roles }) => roles.includes('driver'))
    this.#tell({ type: 'running', attempt, providers: members.map(({ name }) => name), lead })
  }

  #tell(event: ForwardEvent): void {
    this.#events.push(event)
    this.#queue.resolve()
  }

  /** All events from the beginning, until the ports are closed. For one reader. */
  async *events(): AsyncGenerator<ForwardEvent> {
    for (;;) {
      this.#queue = Promise.withResolvers<void>()
      yield* this.#events.splice(0)
      if (this.#events.length > 0) continue
      if (this.#closed.signal.aborted) return
      await this.#queue.promise
    }
  }

  /** Ends all connections. */
  async close(): Promise<void> {
    this.#closed.abort(new Error('the ports are no longer forwarded'))
    this.#queue.resolve()
    await Promise.all(this.#listeners.map(async (listener) => await listener.close()))
  }
}
