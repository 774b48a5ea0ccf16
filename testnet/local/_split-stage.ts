/** Friends with small, unequal claimed GPUs, who serve random GGUF models on their CPUs. */
import type { ChildProcess } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { execa } from 'execa'
import { type Shape, WIDE, writeGguf } from '../../node/app/engines/_gguf.ts'
import { ENGINE_SCRIPTS_DIR } from '../../node/app/engines/engine.ts'
import { responseJson } from '../../node/app/http/client.ts'
import { downloadWheels, indexOf } from '../../node/lease/environment/_downloads.ts'
import type { ServiceView } from '../../node/workloads/serving/setup.ts'
import { HUB_ENV, startHubs } from './_hubs.ts'
import type { NodePlan, TestnetOptions } from './plan.ts'
import { cliMain, inNamespace, testnetEnvironment, until } from './process.ts'
import { waitForProviders } from './providers.ts'
import { Testnet } from './testnet.ts'

const WAIT_MS = 400_000

/** With these contexts, each model needs the GPU of 2 GB and two of 1 GB. */
export const MODELS = {
  wide: { shape: { ...WIDE, layers: 10, parts: 3 }, flags: ['-c', '90112', '-ub', '16'] },
  narrow: { shape: { width: 64, feedForward: 64, layers: 80 }, flags: ['-c', '98304', '-ub', '64'] }
} satisfies Record<string, { shape: Shape; flags: string[] }>
type Name = keyof typeof MODELS

export interface Endpoint {
  address: string
  key: string
  name: string
}

export async function engineWheels(): Promise<string> {
  return await downloadWheels(readFileSync(join(ENGINE_SCRIPTS_DIR, 'llama-gpu.txt'), 'utf8'))
}

export class SplitStage {
  /** Has a directory for each model. */
  readonly dir = mkdtempSync(join(tmpdir(), 'swarm-split-'))
  testnet!: Testnet
  requester!: NodePlan
  providers: NodePlan[] = []
  #hubs: ChildProcess[] = []

  async up(options: Pick<TestnetOptions, 'providers' | 'homes'>): Promise<void> {
    const shared = {
      ...indexOf(await engineWheels()),
      ...HUB_ENV,
      SWARM_PACKAGE_INDEXES: ',',
      SWARM_ENVIRONMENTS_DIR: join(this.dir, 'environments')
    }
    const prepare = async (nodes: readonly NodePlan[]): Promise<void> => {
      for (const [at, { env }] of nodes.filter(({ role }) => role === 'provider').entries())
        env['SWARM_CLAIM_GPUS'] = `SMALL:${at === 0 ? 2 : 1}GB`
    }
    const dir = join(this.dir, 'net')
    this.testnet = await Testnet.up({
      ...options,
      dir,
      requesters: 1,
      seed: 61,
      isTemporary: true,
      memoryMib: 4096,
      env: () => shared,
      prepare
    })
    this.requester = this.testnet.nodes.find(({ role }) => role === 'requester')!
    this.providers = this.testnet.nodes.filter(({ role }) => role === 'provider')
    for (const [name, { shape }] of Object.entries(MODELS)) writeGguf(join(this.dir, name), shape)
    this.#hubs = await startHubs(this.testnet, ...Object.keys(MODELS).map((name) => join(this.dir, name)))
    await waitForProviders(this.testnet, [this.requester], WAIT_MS)
    for (const node of this.providers) {
      const args = ['join', await this.swarm(['invite', 'requester'], node), '--name', node.name]
      // Behind NAT, the first connection in a new network can break off.
      await (options.homes === undefined ? this.swarm(args) : this.swarm(args).catch(() => this.swarm(args)))
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const hub of this.#hubs) hub.kill()
    await (this.testnet as Testnet | undefined)?.down()
    rmSync(this.dir, { recursive: true, force: true })
  }

  async swarm(args: string[], node = this.requester): Promise<string> {
    return await this.#run([process.execPath, cliMain, ...args], node)
  }

  async serve(name: Name, ...more: string[]): Promise<Endpoint> {
    const flags = ['--gpus', '1', '--accept-claimed', '--env', 'LLAMA_ON_CPU=1', '--json', ...more]
    return JSON.parse(await this.swarm(['serve', `hf:owner/${name}`, ...flags, '--', ...MODELS[name].flags]))
  }

  async view(name: Name): Promise<ServiceView> {
    const { services } = this.testnet.client(this.requester)
    return (await responseJson(services[':service'].$get({ param: { service: name } }))) as ServiceView
  }

  /** Waits for a ready replica without the provider `lost`, and returns its providers with their layers by rank. */
  async members(name: Name, lost?: NodePlan): Promise<Array<{ node: NodePlan; layers: number }>> {
    const client = this.testnet.client(this.requester)
    const find = async () => {
      const { replicas } = await this.view(name)
      const job = replicas.find(({ state }) => state === 'ready')?.job
      if (job === undefined) return undefined
      const { members } = await responseJson(client.jobs[':job'].$get({ param: { job } }))
      const found = members.map((member) => ({ node: this.testnet.node(member.name), layers: member.layers ?? 0 }))
      return found.length === 0 || found.some(({ node }) => node === lost) ? undefined : found
    }
    return await until(`a ready replica of ${name}`, find, WAIT_MS)
  }

  /** Greedy text, requested from the requester's network namespace. */
  async complete(
    { address, key, name }: Endpoint,
    prompt: string,
    tokens: number,
    curlFlags: string[] = []
  ): Promise<string> {
    const body = { model: name, prompt, max_tokens: tokens, temperature: 0, ignore_eos: true, cache_prompt: false }
    const headers = ['-H', 'content-type: application/json', '-H', `authorization: Bearer ${key}`]
    const curl = ['curl', '-sSf', ...curlFlags, ...headers, '-d', JSON.stringify(body), `${address}/completions`]
    return JSON.parse(await this.#run(curl, this.requester)).choices[0].text
  }

  /** The bytes that a node's hub has sent to it, as the kernel counts them. */
  hubBytes(node: NodePlan): number {
    const hub = this.#hubs[this.testnet.nodes.indexOf(node)]
    return Number(/wchar: (\d+)/.exec(readFileSync(`/proc/${hub?.pid}/io`, 'utf8'))?.[1])
  }

  /** The bytes that a node has received from its hub and from other nodes. */
  async receivedBytes(node: NodePlan): Promise<number> {
    const [link] = JSON.parse(await this.#run(['ip', '-s', '-j', 'link', 'show', 'eth0'], node))
    return link.stats64.rx.bytes + this.hubBytes(node)
  }

  async #run(command: string[], { namespace, env }: NodePlan): Promise<string> {
    const [file = '', ...args] = inNamespace(namespace, command)
    const options = { cwd: this.dir, env: testnetEnvironment(env), extendEnv: false, timeout: WAIT_MS }
    return (await execa(file, args, { ...options, stdin: 'ignore' })).stdout
  }
}
