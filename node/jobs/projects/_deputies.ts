/** Whole nodes in one process for tests of mandates. The deputy is a node with her key, without a host. */
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { type Clock, systemClock } from '../../core/clock.ts'
import { newSecret, saveNetworkSecret } from '../../core/networks/networks.ts'
import { until } from '../../network/p2p/_net.ts'
import type { JobSubmission } from '../job.ts'
import { areConnected, DAY_MS, foundLab, type Lab } from '../members/_lab.ts'
import type { SwarmNode } from '../node.ts'
import type { NodeOverrides } from '../running/assembly/overrides.ts'
import { needs, type Stage, TestNetwork } from '../running/_network.ts'

export type NetworkKind = 'open' | 'private' | 'managed'
type Role = 'provider' | 'requester'

/** Olga is the user, and Anna has a provider. They are not friends yet. */
export class Scene {
  readonly stage: Stage = { program: async () => 0 }
  /** How far the wall clock of every node is ahead. */
  aheadMs = 0
  network!: TestNetwork
  olga!: SwarmNode
  anna!: SwarmNode
  lab: Lab | undefined
  #secret: Uint8Array | undefined

  static async create(
    t: ExecutionContext,
    kind: NetworkKind,
    olgaRole: Role = 'requester',
    overrides: NodeOverrides = {}
  ): Promise<Scene> {
    const scene = new Scene()
    const clock: Clock = { ...systemClock, wallMs: () => Date.now() + scene.aheadMs }
    scene.network = await TestNetwork.create(t, scene.stage, { clock, ...overrides })
    if (kind === 'private') scene.#secret = newSecret()
    if (kind === 'managed') scene.lab = await foundLab(scene.network, 'anna', 'provider')
    scene.anna = scene.lab?.admin ?? (await scene.add('anna'))
    scene.olga = await scene.add('olga', olgaRole)
    await until(() => areConnected(scene.olga, scene.anna), 'they are connected')
    return scene
  }

  async add(name: string, role: Role = 'provider'): Promise<SwarmNode> {
    const { network, lab } = this
    if (lab !== undefined) return await lab.join(name, role)
    if (this.#secret !== undefined)
      saveNetworkSecret(join(network.dir, name), network.name, { secret: this.#secret, addresses: [] })
    return await network.start(name, role)
  }

  async befriend(provider: SwarmNode, name: string): Promise<void> {
    await this.olga.people.join(provider.people.invite('olga', Date.now() + DAY_MS), name)
  }

  /** Starts a node that knows only the key. */
  async startWithKey(key: string, name: string = 'deputy'): Promise<SwarmNode> {
    return await this.network.start(name, 'requester', {}, { bootstrap: '', projectKey: key })
  }

  async startDeputy(name?: string): Promise<SwarmNode> {
    const mandate = this.olga.mandates.issue()
    const deputy = await this.startWithKey(mandate.key, name)
    await deputy.mandates.adopt(mandate)
    await until(() => areConnected(deputy, this.anna), 'the deputy is connected')
    return deputy
  }

  async stop(name: string): Promise<void> {
    await this.network.nodes.get(name)?.close()
    this.network.nodes.delete(name)
  }

  async submit(node: SwarmNode, fields: Partial<JobSubmission> = {}): Promise<string> {
    const output = join(this.network.dir, `results-${crypto.randomUUID()}`)
    const submission = await this.network.submission(undefined, { needs: { ...needs, nodes: 1 }, output, ...fields })
    return (await node.submit(submission)).job
  }

  /** How a job ends, or the code with which it was refused. */
  async run(node: SwarmNode, fields: Partial<JobSubmission> = {}): Promise<string | undefined> {
    const { outcome, funnel } = await node.wait(await this.submit(node, { waitMs: 0, ...fields }))
    return (outcome?.cause === 'no-provider' ? funnel.refusals[0]?.code : undefined) ?? outcome?.cause
  }

  /** Starts a job that runs until `finish` is called. */
  async occupy(node: SwarmNode, fields: Partial<JobSubmission> = {}): Promise<{ job: string; finish: () => void }> {
    const started = Promise.withResolvers<void>()
    const finished = Promise.withResolvers<number>()
    this.stage.program = async () => {
      this.stage.program = async () => 0
      started.resolve()
      return await finished.promise
    }
    const job = await this.submit(node, fields)
    await started.promise
    return { job, finish: () => finished.resolve(0) }
  }
}
