/** The network of a running example, with what steps, faults and checks need. */
import { answer, type ApiClient } from '../../../node/app/http/client.ts'
import type { LogEvent } from '../../../node/core/events/events.ts'
import type { JobView } from '../../../node/jobs/job.ts'
import type { LogLine } from '../../../protocol/checker/checker.ts'
import { eventLines } from '../../local/history.ts'
import type { NodePlan } from '../../local/plan.ts'
import type { Testnet } from '../../local/testnet.ts'

/** The testnet of an example. */
export class ExampleNetwork {
  readonly testnet: Testnet
  /** The example's own folder. */
  readonly folder: string
  /** A folder for files that steps make. It is removed at the end. */
  readonly scratch: string
  #peers = new Map<string, NodePlan>()

  constructor(testnet: Testnet, folder: string, scratch: string) {
    this.testnet = testnet
    this.folder = folder
    this.scratch = scratch
  }

  get providers(): NodePlan[] {
    return this.testnet.nodes.filter(({ role }) => role === 'provider')
  }

  /** The node that submits the jobs. */
  get requester(): NodePlan {
    return this.testnet.nodes.find(({ role }) => role === 'requester') ?? this.testnet.node(0)
  }

  /** The requester's API. */
  get client(): ApiClient {
    return this.testnet.client(this.requester)
  }

  /** Remembers the peer id of each node, since nodes that are down cannot be asked. */
  async rememberPeers(): Promise<void> {
    for (const node of this.testnet.nodes) {
      const status = await this.testnet.status(node)
      if (status !== undefined) this.#peers.set(status.peer, node)
    }
  }

  /** The peer id of a node. */
  peerOf(node: NodePlan): string {
    return [...this.#peers].find(([, other]) => other.index === node.index)?.[0] ?? ''
  }

  /** The node with a peer id. Throws if there is none. */
  byPeer(peer: string): NodePlan {
    const found = this.#peers.get(peer)
    if (found === undefined) throw new Error(`no node of this network has the peer id ${peer}`)
    return found
  }

  /** A job as the requester's node sees it. */
  async view(job: string): Promise<JobView> {
    return (await answer(this.client.jobs[':job'].$get({ param: { job } }))) as JobView
  }

  /** The node that has a part in a job. Throws if no member has it. */
  member(view: JobView, part: 'lead' | 'head' | 'other'): NodePlan {
    // Jobs call the lead `driver`.
    const found = view.members.find(({ roles }) =>
      part === 'other' ? !roles.includes('driver') : roles.includes(part === 'lead' ? 'driver' : part)
    )
    if (found === undefined) throw new Error(`${view.job} has no member with the role ${part}`)
    return this.byPeer(found.peer)
  }

  /** The lines of a node's event log, oldest first. */
  history(node: NodePlan): LogLine[] {
    return eventLines(node.dataDir)
  }

  /** Events of a node since a time of the wall clock. */
  events(node: NodePlan, sinceAt = 0): LogEvent[] {
    return (this.history(node) as unknown as LogEvent[]).filter(({ t }) => t >= sinceAt)
  }
}
