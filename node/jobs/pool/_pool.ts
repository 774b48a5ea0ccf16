/** An owner and her pool on loopback. The cluster is a backend that starts real nodes in this process. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import type { ClusterSlot } from '../../../protocol/pool/types.ts'
import { freePort } from '../../core/_free-port.ts'
import { type Membership, saveMembership } from '../../core/config/membership.ts'
import { until } from '../../machine/privileged/host/wait.ts'
import { withoutPeer } from '../../network/p2p/addresses.ts'
import type { SwarmNode } from '../node.ts'
import { needs, type Stage, TestNetwork } from '../running/_network.ts'
import type { NodeOverrides } from '../running/assembly/overrides.ts'
import { readToken } from '../tokens/token.ts'
import type { PoolBackend } from './backend.ts'
import type { PoolOverrides } from './open.ts'

type Start = (slot: number, poolAddrs: readonly string[]) => Promise<SwarmNode>

export class TestCluster implements PoolBackend {
  /** Every provider that has run. */
  readonly providers: SwarmNode[] = []
  readonly slots = new Map<number, ClusterSlot & { node?: Promise<SwarmNode> }>()
  /** Makes starts fail with this message. */
  refusal: string | undefined
  /** Keeps new slots pending with this reason. */
  pending: string | undefined
  readonly #start: Start

  constructor(start: Start) {
    this.#start = start
  }

  async list(): Promise<ClusterSlot[]> {
    return [...this.slots.values()].map(({ node: _, ...slot }) => slot)
  }

  async start(slot: number, poolAddrs: readonly string[]): Promise<void> {
    if (this.refusal !== undefined) throw new Error(this.refusal)
    if (this.pending !== undefined) return void this.slots.set(slot, { slot, phase: 'pending', reason: this.pending })
    const node = this.#start(slot, poolAddrs)
    this.slots.set(slot, { slot, phase: 'running', node })
    node
      .then(async (started) => {
        this.providers.push(started)
        await started.closed
        return this.slots.delete(slot)
      })
      .catch(({ message }: Error) => this.slots.set(slot, { slot, phase: 'failed', reason: message }))
  }

  async stop(slot: number): Promise<void> {
    const found = this.slots.get(slot)
    if (found?.node === undefined) return void this.slots.delete(slot)
    found.phase = 'stopping'
    found.node.then(async (node) => await node.close()).catch(() => {})
  }
}

export interface TestPoolOptions {
  stage?: Stage
  /** Changes to the pool's file. */
  file?: Record<string, unknown>
  startOwner?: (network: TestNetwork) => Promise<SwarmNode>
  /** For all nodes. */
  overrides?: NodeOverrides & PoolOverrides
}

export async function testPool(t: ExecutionContext, options: TestPoolOptions = {}) {
  const { stage = { program: async () => 0 }, overrides = {} } = options
  const network = await TestNetwork.create(t, stage, overrides)
  const ownerFlags = { allow: 'friends', listen: await lastingAddress() }
  const owner = await (options.startOwner?.(network) ?? network.start('owner', 'requester', {}, ownerFlags))
  const token = readToken(owner.tokens.create({ mine: true, expiresAt: Date.now() + 3_600_000 }).token) as Membership
  const file = join(network.dir, 'pool.json')
  writeFileSync(file, JSON.stringify({ max: 2, idle: '1s', gpus: '', cpus: 2, memoryMib: 2560, ...options.file }))
  /** Starts a node with an empty data directory and a token. */
  async function machine(name: string, flags: Record<string, string>, own: typeof overrides = {}, membership = token) {
    const dir = join(network.dir, name)
    rmSync(dir, { recursive: true, force: true })
    mkdirSync(dir, { mode: 0o700 })
    saveMembership(dir, membership)
    return await network.start(name, 'provider', own, { allow: 'friends', bootstrap: token.bootstrap.join(), ...flags })
  }
  const cluster = new TestCluster(
    async (slot, addrs) => await machine(`provider-${slot}`, { poolSlot: String(slot), poolNode: addrs.join() })
  )
  const startPool = async (flags: Record<string, string> = {}): Promise<SwarmNode> =>
    await machine('pool', { pool: file, metrics: 'true', ...flags }, { poolBackend: cluster })
  const pool = await startPool({ listen: await lastingAddress() })
  t.teardown(async () => {
    await network.nodes.get('pool')?.close()
    await Promise.allSettled([...cluster.slots.values()].map(async ({ node }) => await node))
  })
  const soon = async (holds: () => boolean): Promise<boolean> => t.true(await until(holds, 30_000, 20), String(holds))
  // A node's start waits only a few seconds for its owner, and until then `--only mine` allows nobody.
  await soon(() => pool.ownerLink.view?.hasJoined === true)
  return { network, owner, token, pool, cluster, startPool, machine, soon }
}

/** An address that stays free while a test restarts its node. */
async function lastingAddress(): Promise<string> {
  return `/ip4/127.0.0.1/tcp/${await freePort()}`
}

export const ONE = { needs: { ...needs, nodes: 1 }, only: 'mine' }
export const viewOf = (pool: SwarmNode) => pool.provider.view().pool
export const listenOf = (node: SwarmNode): string => withoutPeer(node.provider.view().settings.addrs[0] ?? '')

const START_TIMEOUT_MS = 180_000

/** A program that runs until the test ends it. */
export function gate() {
  const started = Promise.withResolvers<void>()
  // A job that never starts would hold up all files of the worker.
  setTimeout(() => started.reject(new Error('the program has not started')), START_TIMEOUT_MS).unref()
  started.promise.catch(() => {})
  const ended = Promise.withResolvers<number>()
  const program = async (): Promise<number> => {
    started.resolve()
    return await ended.promise
  }
  return { stage: { program }, started: started.promise, end: () => ended.resolve(0) }
}
