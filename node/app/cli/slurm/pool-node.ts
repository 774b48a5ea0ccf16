/**
 * Manages the Swarm node that runs a Slurm pool on a login node. Its data directory is next to the allocations' logs.
 */
import { once } from 'node:events'
import { readFile, rm } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import { hostname } from 'node:os'
import { join } from 'node:path'
import * as z from 'zod'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { holderOf } from '../../../core/store/holder.ts'
import { tryParseJsonObject } from '../../../core/text/json.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { slurmEnvironment } from '../../../jobs/pool/slurm/client.ts'
import { until } from '../../../machine/privileged/host/wait.ts'
import { responseJson, apiClient } from '../../http/client.ts'
import { isAlive, socketPath } from '../../http/socket.ts'
import { internalError } from '../../command/errors.ts'
import { type BackgroundNode, startInBackground } from '../../connection/background.ts'
import { NODE_RESPONSE_TIMEOUT_MS, backgroundLog } from '../../connection/connect.ts'
import { NODE_SHUTDOWN_TIMEOUT_MS, isRunning } from '../../connection/node-process.ts'

const AddressSchema = z.object({ host: z.string(), port: z.number() })

export class PoolNode {
  readonly dataDir: string
  readonly #configFile: string
  /** Exists from the pool's start until `swarm slurm stop`. */
  readonly #addressFile: string

  constructor(folder: string) {
    this.dataDir = join(folder, 'pool')
    this.#configFile = join(folder, 'pool.json')
    this.#addressFile = join(folder, 'pool-address.json')
  }

  /**
   * Returns undefined if the node is not running on this host.
   * @throws CliError
   */
  async status(): Promise<NodeStatus | undefined> {
    const socket = socketPath(this.dataDir)
    const init = { signal: AbortSignal.timeout(NODE_RESPONSE_TIMEOUT_MS) }
    if (await isAlive(socket)) return await responseJson(apiClient(socket).status.$get({}, { init }))
    // The node may be running without its socket: for a long data directory path the socket is in TMPDIR, which some
    // sites clean or create per login.
    const pid = holderOf(this.dataDir)
    if (pid === undefined) return undefined
    throw internalError('ERR_NODE_HANGS', `the pool's node does not answer at ${socket}`, `try again, or: kill ${pid}`)
  }

  /** Explains why a pool that was started has no status. */
  async explainAbsence(): Promise<string | undefined> {
    const { host } = (await this.#address()) ?? {}
    if (host !== hostname()) return host && `the pool was started on ${host}, and can be seen only there`
    return `the pool's node has exited; its log: ${backgroundLog(this.dataDir)}; repeat \`swarm slurm pool\` to start it`
  }

  /**
   * Checks that the pool was started on this host, since clusters have several login nodes behind one name.
   * @throws CliError
   */
  async checkHost(): Promise<void> {
    const { host = hostname() } = (await this.#address()) ?? {}
    if (host === hostname()) return
    const hint = `run \`swarm slurm stop\` there; if that host is gone, delete ${this.#addressFile}`
    throw internalError('ERR_SLURM', `the pool was started on ${host}`, hint)
  }

  async start(poolConfig: object, settings: Record<string, string>): Promise<BackgroundNode> {
    // Reuse the previous port: after a crash, the pool's providers reconnect to it.
    const port = await freePort((await this.#address())?.port ?? 0).catch(() => freePort(0))
    await replaceFile(this.#configFile, `${JSON.stringify(poolConfig, null, 2)}\n`)
    const { TMPDIR, SWARM_METRICS_PORT } = process.env
    const poolEnv = {
      SWARM_POOL: this.#configFile,
      SWARM_LISTEN: `/ip4/0.0.0.0/tcp/${port}`,
      TMPDIR,
      SWARM_METRICS_PORT
    }
    const started = await startInBackground(this.dataDir, [], {
      ...slurmEnvironment(process.env),
      ...settings,
      ...poolEnv
    })
    await replaceFile(this.#addressFile, JSON.stringify({ host: hostname(), port }))
    return started
  }

  /**
   * Returns whether the node was running.
   * @throws CliError
   */
  async stop(): Promise<boolean> {
    await this.checkHost()
    const pid = (await this.status())?.pid
    if (pid !== undefined) {
      await responseJson(apiClient(socketPath(this.dataDir)).shutdown.$post({ json: { force: true } }))
      if (!(await until(() => !isRunning(pid), NODE_SHUTDOWN_TIMEOUT_MS, 100)))
        throw internalError('ERR_NODE_HANGS', "the pool's node does not stop", `kill it: kill -9 ${pid}`)
    }
    await rm(this.#addressFile, { force: true })
    return pid !== undefined
  }

  async #address(): Promise<z.infer<typeof AddressSchema> | undefined> {
    return AddressSchema.safeParse(await readFile(this.#addressFile).then(tryParseJsonObject, () => undefined)).data
  }
}

async function freePort(preferredPort: number): Promise<number> {
  const server = createServer((socket) => socket.destroy()).listen(preferredPort, '0.0.0.0')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  return port
}
