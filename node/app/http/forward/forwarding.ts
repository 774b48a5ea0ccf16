/** Forwards local ports into a job until it ends, including across restarts on other providers. */
import type * as z from 'zod'
import type { JobId } from '../../../../protocol/messages/messages.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { JobPhase, type JobView } from '../../../jobs/job.ts'
import type { SwarmNode } from '../../../jobs/node.ts'
import { memberAt } from '../../../jobs/running/requester/ports.ts'
import { type Forward, PortListener } from './listener.ts'
import type { ForwardEventSchema } from '../../schema/forward.ts'

/** A status event of the forwarded ports. */
export type ForwardEvent = z.infer<typeof ForwardEventSchema>

type ForwardingNode = Pick<SwarmNode, 'findJob' | 'openPort' | 'events' | 'wait'>

/** The forwarded ports of one API caller. They are closed when the caller disconnects. */
export class Forwarding {
  #node: ForwardingNode
  #job: JobId
  #listeners: PortListener[] = []
  #closed = new AbortController()
  #wakeReader = Promise.withResolvers<void>()
  #events: ForwardEvent[] = []
  #lastReportedState = ''

  private constructor(node: ForwardingNode, job: JobId) {
    this.#node = node
    this.#job = job
  }

  /** Listens on all the ports. Rejects if the job has ended, or is running and lacks a requested rank. */
  static async open(node: ForwardingNode, job: JobId, forwards: readonly Forward[]): Promise<Forwarding> {
    // Take the time first, so that events that occur while the ports are being opened are not missed.
    const sinceAt = Date.now()
    const view = await node.findJob(job)
    if (view.phase === JobPhase.ended)
      throw new NodeError(NodeErrorCode.jobNotRunning, `job ${job} has ended: its ports exist only while it runs`)
    // Ranks can be validated only once the job is running.
    if (view.phase === JobPhase.running) for (const { rank } of forwards) memberAt(view, rank)
    const forwarding = new Forwarding(node, job)
    try {
      for (const forward of forwards) await forwarding.#listen(forward)
    } catch (error) {
      await forwarding.close()
      throw error
    }
    forwarding.#emitPhase(view)
    void forwarding.#follow(sinceAt)
    return forwarding
  }

  async #listen(forward: Forward): Promise<void> {
    const { port, rank, local: wanted = port } = forward
    const onRefused = (reason: string): void => this.#emit({ type: 'refused', port, rank, reason })
    const listener = await PortListener.open({ ...forward, node: this.#node, job: this.#job, onRefused })
    this.#listeners.push(listener)
    const { local } = listener
    const isFallbackPort = wanted !== 0 && wanted !== local
    this.#emit({ type: 'listening', local, port, rank, ...(isFallbackPort ? { wanted } : {}) })
  }

  /** Emits an event whenever the job's phase or attempt changes, and closes everything when it ends. */
  async #follow(sinceAt: number): Promise<void> {
    const { signal } = this.#closed
    const ended = this.#node.wait(this.#job, { until: 'ended', signal }).then(
      () => this.#emit({ type: 'ended' }),
      () => {}
    )
    void ended.then(async () => await this.close())
    try {
      for await (const { event } of this.#node.events({ job: this.#job, sinceAt, signal }))
        if (event.startsWith('job:') || event === 'member:lost') this.#emitPhase(await this.#node.findJob(this.#job))
    } catch {
      // The node is stopping. The `wait` above then settles too, and closes the ports.
    }
  }

  #emitPhase({ phase, attempt, members }: JobView): void {
    if (phase === JobPhase.finishing || phase === JobPhase.ended) return
    const isRunning = phase === JobPhase.running
    const state = isRunning ? `running ${attempt}` : 'waiting'
    if (state === this.#lastReportedState) return
    this.#lastReportedState = state
    if (!isRunning) return this.#emit({ type: 'waiting', phase })
    // In `roles`, the lead is called 'driver'.
    const lead = members.findIndex(({ roles }) => roles.includes('driver'))
    this.#emit({ type: 'running', attempt, providers: members.map(({ name }) => name), lead })
  }

  #emit(event: ForwardEvent): void {
    this.#events.push(event)
    this.#wakeReader.resolve()
  }

  /** Yields all events from the beginning, until the ports are closed. Supports only one reader. */
  async *events(): AsyncGenerator<ForwardEvent> {
    for (;;) {
      this.#wakeReader = Promise.withResolvers<void>()
      yield* this.#events.splice(0)
      if (this.#events.length > 0) continue
      if (this.#closed.signal.aborted) return
      await this.#wakeReader.promise
    }
  }

  /** Closes the ports and all their connections. */
  async close(): Promise<void> {
    this.#closed.abort(new Error('the ports are no longer forwarded'))
    this.#wakeReader.resolve()
    await Promise.all(this.#listeners.map(async (listener) => await listener.close()))
  }
}
