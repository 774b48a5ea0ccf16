/** The network of a running example, with helpers for steps, faults and checks. */
import { responseJson, type ApiClient } from '../../../node/app/http/client.ts'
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
  /** A directory for files that steps create. It is removed at the end. */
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

  /** Caches each node's peer ID, since a node cannot be queried once it is down. */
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
    return (await responseJson(this.client.jobs[':job'].$get({ param: { job } }))) as JobView
  }

  /** Returns the node that has a role in a job. Throws if no member has it. */
  member(view: JobView, role: 'lead' | 'head' | 'other'): NodePlan {
    // The lead's role is named `driver`.
    const found = view.members.find(({ roles }) =>
      role === 'other' ? !roles.includes('driver') : roles.includes(role === 'lead' ? 'driver' : role)
    )
    if (found === undefined) throw new Error(`${view.job} has no member with the role ${role}`)
    return this.byPeer(found.peer)
  }

  /** The lines of a node's event log, oldest first. */
  history(node: NodePlan): LogLine[] {
    return eventLines(node.dataDir)
  }

  /** A node's events since a wall-clock time. */
  events(node: NodePlan, sinceAt = 0): LogEvent[] {
    return (this.history(node) as unknown as LogEvent[]).filter(({ t }) => t >= sinceAt)
  }
}
