/**
 * A benchmark fixture: a service whose engine has no model, in the sandboxes of real providers, and a client process.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { copyFileSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { responseJson } from '../../../node/app/http/client.ts'
import type { ServiceView } from '../../../node/workloads/serving/setup.ts'
import { cliMain, inNamespace, testnetEnvironment, until } from '../../../testnet/local/process.ts'
import { type BenchTestnet, startBenchTestnet } from '../bench-testnet.ts'
import type { ClientCommand, ClientReply, Target } from './client.ts'

export const ENGINE = fileURLToPath(new URL('engine.py', import.meta.url))
const CLIENT = fileURLToPath(new URL('client.ts', import.meta.url))
const SERVICE_NAME = 'bench'
const READY_TIMEOUT_MS = 150_000

export class ServeFixture {
  readonly net: BenchTestnet
  readonly target: Target
  readonly #processes: ChildProcess[] = []
  readonly #client: ChildProcess

  private constructor(net: BenchTestnet, target: Target) {
    this.net = net
    this.target = target
    this.#client = this.start([process.execPath, CLIENT], {}, 'ipc')
  }

  /**
   * Starts a testnet and the service.
   * @param flags extra flags for `swarm serve`
   * @param engine the path of the engine script
   */
  static async up(providers: number, flags: string[], engine = ENGINE): Promise<ServeFixture> {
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
        SERVICE_NAME,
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
      return new ServeFixture(net, { url: address, key, model: SERVICE_NAME })
    } catch (error) {
      await net.down()
      throw error
    }
  }

  /** Starts a program in the requester's network namespace. `down` kills it. */
  start(argv: string[], env: Record<string, string> = {}, ipc?: 'ipc'): ChildProcess {
    const [file = '', ...args] = inNamespace(this.net.requester.namespace, argv)
    const stdio = ['ignore' as const, 'ignore' as const, 'inherit' as const, ...(ipc === undefined ? [] : [ipc])]
    const child = spawn(file, args, { env: { ...process.env, ...env }, stdio })
    this.#processes.push(child)
    return child
  }

  /** Sends a command to the client process, and resolves with its reply. */
  async runClient(command: Exclude<ClientCommand, { do: 'stop' }>): Promise<ClientReply> {
    this.#client.send(command)
    const [reply] = (await once(this.#client, 'message')) as [ClientReply]
    if (reply.error !== undefined) throw new Error(`${command.do}: ${reply.error}`)
    return reply
  }

  /** Stops streams that were started with `isSteady`. */
  stopStreams(): void {
    this.#client.send({ do: 'stop' } satisfies ClientCommand)
  }

  async view(): Promise<ServiceView> {
    const { testnet, requester } = this.net
    return (await responseJson(
      testnet.client(requester).services[':service'].$get({ param: { service: SERVICE_NAME } })
    )) as ServiceView
  }

  /** Scales the service to `replicas`, and resolves when that many are ready. */
  async scale(replicas: number): Promise<void> {
    const { testnet, requester } = this.net
    const request = { param: { service: SERVICE_NAME }, json: { replicas } }
    await responseJson(testnet.client(requester).services[':service'].$patch(request))
    await until(
      `${replicas} replicas`,
      async () => {
        const ready = (await this.view()).replicas.filter(({ state }) => state === 'ready')
        return ready.length === replicas || undefined
      },
      READY_TIMEOUT_MS
    )
  }

  async down(): Promise<void> {
    for (const child of this.#processes) child.kill()
    await this.net.down()
  }
}
