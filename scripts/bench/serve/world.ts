/** A service with an engine without a model, on real providers with their sandboxes, and a client of it. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { answer } from '../../../node/app/http/client.ts'
import type { ServiceView } from '../../../node/workloads/serving/setup.ts'
import { cliMain, inNamespace, testnetEnvironment, until } from '../../../testnet/local/process.ts'
import { type BenchTestnet, startBenchTestnet } from '../bench-testnet.ts'
import type { ClientOrder, ClientReply, Target } from './client.ts'

export const ENGINE = fileURLToPath(new URL('engine.py', import.meta.url))
const CLIENT = fileURLToPath(new URL('client.ts', import.meta.url))
const NAME = 'bench'
const READY_MS = 150_000

export class ServeWorld {
  readonly net: BenchTestnet
  readonly target: Target
  readonly #processes: ChildProcess[] = []
  readonly #client: ChildProcess

  private constructor(net: BenchTestnet, target: Target) {
    this.net = net
    this.target = target
    this.#client = this.start([process.execPath, CLIENT], {}, 'ipc')
  }

  /** @param flags more of `swarm serve`. @param engine its program */
  static async up(providers: number, flags: string[], engine = ENGINE): Promise<ServeWorld> {
    const net = await startBenchTestnet({ providers, cpus: 1, memoryMib: 1024 })
    try {
      const folder = join(net.folder, 'engine')
      mkdirSync(folder)
      copyFileSync(engine, join(folder, 'main.py'))
      const { namespace, env } = net.requester
      const serve = [
        cliMain,
        'serve',
        '--name',
        NAME,
        '--memory',
        '300MB',
        ...flags,
        '--json',
        '--',
        'python',
        'main.py'
      ]
      const [file = '', ...args] = inNamespace(namespace, [process.execPath, ...serve])
      const { stdout } = await promisify(execFile)(file, args, { cwd: folder, env: testnetEnvironment(env) })
      const { address, key } = JSON.parse(stdout) as { address: string; key: string }
      return new ServeWorld(net, { url: address, key, model: NAME })
    } catch (error) {
      await net.down()
      throw error
    }
  }

  /** Starts a program in the requester's network. It ends with this world. */
  start(argv: string[], env: Record<string, string> = {}, ipc?: 'ipc'): ChildProcess {
    const [file = '', ...args] = inNamespace(this.net.requester.namespace, argv)
    const stdio = ['ignore' as const, 'ignore' as const, 'inherit' as const, ...(ipc === undefined ? [] : [ipc])]
    const child = spawn(file, args, { env: { ...process.env, ...env }, stdio })
    this.#processes.push(child)
    return child
  }

  /** Has the client carry out an order, and resolves when it is done. */
  async ask(order: Exclude<ClientOrder, { do: 'stop' }>): Promise<ClientReply> {
    this.#client.send(order)
    const [reply] = (await once(this.#client, 'message')) as [ClientReply]
    if (reply.error !== undefined) throw new Error(`${order.do}: ${reply.error}`)
    return reply
  }

  /** Ends steady streams. */
  stopStreams(): void {
    this.#client.send({ do: 'stop' } satisfies ClientOrder)
  }

  async view(): Promise<ServiceView> {
    const { testnet, requester } = this.net
    return (await answer(
      testnet.client(requester).services[':service'].$get({ param: { service: NAME } })
    )) as ServiceView
  }

  /** Resolves when so many replicas are ready. */
  async scale(replicas: number): Promise<void> {
    const { testnet, requester } = this.net
    const asked = { param: { service: NAME }, json: { replicas } }
    await answer(testnet.client(requester).services[':service'].$patch(asked))
    await until(
      `${replicas} replicas`,
      async () => {
        const ready = (await this.view()).replicas.filter(({ state }) => state === 'ready')
        return ready.length === replicas || undefined
      },
      READY_MS
    )
  }

  async down(): Promise<void> {
    for (const child of this.#processes) child.kill()
    await this.net.down()
  }
}
