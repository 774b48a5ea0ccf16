/** The pool's node on a login node, whose data directory is beside the logs of its allocations. */
import { once } from 'node:events'
import { readFile, rm } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import { hostname } from 'node:os'
import { join } from 'node:path'
import * as z from 'zod'
import { replaceFile } from '../../../core/disk/replace-file.ts'
import { holderOf } from '../../../core/store/holder.ts'
import { fieldsIn } from '../../../core/text/json.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { slurmEnvironment } from '../../../jobs/pool/slurm/client.ts'
import { until } from '../../../machine/privileged/host/wait.ts'
import { answer, apiClient } from '../../http/client.ts'
import { isAlive, socketPath } from '../../http/socket.ts'
import { internalError } from '../../command/errors.ts'
import { type BackgroundNode, startInBackground } from '../../connection/background.ts'
import { ANSWER_MS, backgroundLog } from '../../connection/connect.ts'
import { END_MS, isRunning } from '../../connection/node-process.ts'

const AddressSchema = z.object({ host: z.string(), port: z.number() })

export class PoolNode {
  readonly dataDir: string
  readonly #file: string
  /** Exists from the pool's start until `swarm slurm stop`. */
  readonly #addressFile: string

  constructor(folder: string) {
    this.dataDir = join(folder, 'pool')
    this.#file = join(folder, 'pool.json')
    this.#addressFile = join(folder, 'pool-address.json')
  }

  /** Undefined if it does not run on this host. @throws CliError */
  async status(): Promise<NodeStatus | undefined> {
    const socket = socketPath(this.dataDir)
    const init = { signal: AbortSignal.timeout(ANSWER_MS) }
    if (await isAlive(socket)) return await answer(apiClient(socket).status.$get({}, { init }))
    // With a long path, the socket is in TMPDIR, which sites clean or make for each login.
    const pid = holderOf(this.dataDir)
    if (pid === undefined) return undefined
    throw internalError('ERR_NODE_HANGS', `the pool's node does not answer at ${socket}`, `try again, or: kill ${pid}`)
  }

  /** Why a pool that was started has no status. */
  async absence(): Promise<string | undefined> {
    const { host } = (await this.#address()) ?? {}
    if (host !== hostname()) return host && `the pool was started on ${host}, and can be seen only there`
    return `the pool's node has exited; its log: ${backgroundLog(this.dataDir)}; repeat \`swarm slurm pool\` to start it`
  }

  /** Clusters have several login nodes behind one name. @throws CliError */
  async checkHost(): Promise<void> {
    const { host = hostname() } = (await this.#address()) ?? {}
    if (host === hostname()) return
    const hint = `run \`swarm slurm stop\` there; if that host is gone, delete ${this.#addressFile}`
    throw internalError('ERR_SLURM', `the pool was started on ${host}`, hint)
  }

  async start(description: object, settings: Record<string, string>): Promise<BackgroundNode> {
    // After a crash, its providers look for it at the old port.
    const port = await freePort((await this.#address())?.port ?? 0).catch(() => freePort(0))
    await replaceFile(this.#file, `${JSON.stringify(description, null, 2)}\n`)
    const { TMPDIR, SWARM_METRICS_PORT } = process.env
    const own = { SWARM_POOL: this.#file, SWARM_LISTEN: `/ip4/0.0.0.0/tcp/${port}`, TMPDIR, SWARM_METRICS_PORT }
    const started = await startInBackground(this.dataDir, [], { ...slurmEnvironment(process.env), ...settings, ...own })
    await replaceFile(this.#addressFile, JSON.stringify({ host: hostname(), port }))
    return started
  }

  /** Returns whether it was running. @throws CliError */
  async stop(): Promise<boolean> {
    await this.checkHost()
    const pid = (await this.status())?.pid
    if (pid !== undefined) {
      await answer(apiClient(socketPath(this.dataDir)).shutdown.$post({ json: { force: true } }))
      if (!(await until(() => !isRunning(pid), END_MS, 100)))
        throw internalError('ERR_NODE_HANGS', "the pool's node does not stop", `kill it: kill -9 ${pid}`)
    }
    await rm(this.#addressFile, { force: true })
    return pid !== undefined
  }

  async #address(): Promise<z.infer<typeof AddressSchema> | undefined> {
    return AddressSchema.safeParse(await readFile(this.#addressFile).then(fieldsIn, () => undefined)).data
  }
}

async function freePort(wanted: number): Promise<number> {
  const server = createServer((socket) => socket.destroy()).listen(wanted, '0.0.0.0')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  return port
}
