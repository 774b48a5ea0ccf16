/** Injects a step's faults. Each fires once, on its trigger line or event. */
import { serverEvents } from '../../../node/app/http/client.ts'
import type { LogEvent } from '../../../node/core/events/events.ts'
import type { JobView } from '../../../node/jobs/job.ts'
import type { NodePlan } from '../../local/plan.ts'
import type { Fault, NodeFault } from './definition.ts'
import type { ExampleNetwork } from './network.ts'

/** Watches a step's output and events, and injects its faults. */
export class Faults {
  /** Nodes that were killed or disconnected. */
  readonly lost: NodePlan[] = []
  #network: ExampleNetwork
  #pendingFaults: Set<Fault>
  #onFault: (line: string) => void
  #startedAt = Date.now()
  #latestJob: string | undefined
  #watchAbort = new AbortController()
  #actions: Promise<void>[] = []
  #watching: Promise<void>
  #failure: Error | undefined

  /** @param onFault called with a line about each fault */
  constructor(network: ExampleNetwork, faults: readonly Fault[], onFault: (line: string) => void) {
    this.#network = network
    this.#pendingFaults = new Set(faults)
    this.#onFault = onFault
    this.#watching = faults.length === 0 ? Promise.resolve() : this.#watch()
  }

  /** Handles a line of the command's output. */
  line(text: string): void {
    for (const fault of this.#pendingFaults)
      if ('line' in fault.when && fault.when.line.test(text)) this.#trigger(fault, this.#latestJob)
  }

  /** Call this after the command ends. Throws if a fault failed or was never triggered. */
  async close(): Promise<void> {
    this.#watchAbort.abort()
    await this.#watching
    await Promise.all(this.#actions)
    if (this.#failure !== undefined) throw this.#failure
    const [missed] = this.#pendingFaults
    if (missed !== undefined)
      throw new Error(`the command ended before a fault was triggered: ${describeTrigger(missed)}`)
  }

  async #watch(): Promise<void> {
    const query = { sinceAt: String(this.#startedAt) }
    const { signal } = this.#watchAbort
    try {
      const response = this.#network.client.events.$get({ query }, { init: { signal } })
      for await (const event of serverEvents<LogEvent>(response)) this.#handleEvent(event)
    } catch (error) {
      if (!signal.aborted) this.#failure = error as Error
    }
  }

  #handleEvent(event: LogEvent): void {
    if (event.job !== undefined) this.#latestJob = event.job
    for (const fault of this.#pendingFaults) {
      const { when } = fault
      if ('event' in when && when.event === event.event && (when.fits?.(event) ?? true)) this.#trigger(fault, event.job)
    }
  }

  #trigger(fault: Fault, job: string | undefined): void {
    this.#pendingFaults.delete(fault)
    const work = this.#inject(fault, job).catch((error: unknown) => {
      this.#failure ??= error as Error
    })
    this.#actions.push(work)
  }

  async #inject(fault: Fault, job: string | undefined): Promise<void> {
    if (!('node' in fault)) {
      await fault.do(this.#network)
      return this.#onFault(`${fault.what}, at ${describeTrigger(fault)}`)
    }
    const view = job === undefined ? undefined : await this.#network.view(job)
    const node = await this.#victim(fault, view)
    this.lost.push(node)
    const { testnet } = this.#network
    await (fault.do === 'kill' ? testnet.kill(node) : testnet.setConnected(node, false))
    this.#onFault(`${fault.do === 'kill' ? 'killed' : 'cut off'} ${node.name}, at ${describeTrigger(fault)}`)
  }

  async #victim({ node }: NodeFault, view: JobView | undefined): Promise<NodePlan> {
    if (typeof node === 'function') return await node({ network: this.#network, view })
    if (view === undefined) throw new Error(`there was no job yet with a member '${node}'`)
    return this.#network.member(view, node)
  }
}

function describeTrigger({ when }: Fault): string {
  return 'line' in when ? `the line ${String(when.line)}` : `the event ${when.event}`
}
