/** Runs `swarm start` in an allocation, and stops it if it cannot run jobs, to release the allocation. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { isGpu } from '../../../../protocol/fit/units.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { SlurmError } from '../../../jobs/pool/slurm/client.ts'
import { answer, apiClient } from '../../http/client.ts'
import { socketPath } from '../../http/socket.ts'

const SWARM = fileURLToPath(new URL('../../cli/main.ts', import.meta.url))
const READY_MS = 600_000
const POLL_MS = 250

export interface ProviderOptions {
  dataDir: string
  env: NodeJS.ProcessEnv
  gpus: number
  /** The grace period between SIGTERM and SIGKILL. */
  stopMs: number
  stop: AbortSignal
  onReady: (status: NodeStatus) => Promise<void>
}

/** Resolves with the node's exit code, and settles only when the node has ended. @throws SlurmError */
export async function runProvider(options: ProviderOptions): Promise<number> {
  const { dataDir, env, stop, stopMs } = options
  if (stop.aborted) return 0
  const args = ['--disable-sigusr1', '--preserve-symlinks', '--', SWARM, 'start', '--data-dir', dataDir]
  const child = spawn(process.execPath, args, { env, stdio: 'inherit' })
  const end = (): void => {
    child.kill('SIGTERM')
    setTimeout(() => child.kill('SIGKILL'), stopMs).unref()
  }
  stop.addEventListener('abort', end)
  const exited = new AbortController()
  const problem = watchStart(options, AbortSignal.any([stop, exited.signal])).catch((error: Error) => {
    end()
    return error
  })
  const [code, signal] = (await once(child, 'exit').finally(() => exited.abort())) as [number | null, string | null]
  const error = await problem
  if (error !== undefined) throw error
  // A node that is still starting has nothing to save.
  if (stop.aborted && (signal === 'SIGTERM' || code === 143)) return 0
  if (code === null) throw new SlurmError(`the provider's node was killed by ${signal}`)
  return code
}

async function watchStart({ dataDir, gpus, onReady }: ProviderOptions, ended: AbortSignal): Promise<undefined> {
  const client = apiClient(socketPath(dataDir))
  const signal = AbortSignal.any([ended, AbortSignal.timeout(READY_MS)])
  let reason = 'its node does not answer'
  for (; !signal.aborted; await delay(POLL_MS)) {
    const status = await answer(client.status.$get({}, { init: { signal } })).catch(() => undefined)
    if (status === undefined) continue
    const { settings, notOffered } = status.provider
    if (settings.runtimeMissing !== '')
      throw new SlurmError(`the compute node cannot run jobs: ${settings.runtimeMissing}`)
    if (gpus > 0 && !settings.units.some(isGpu))
      throw new SlurmError(
        ["the allocation's GPUs were not found", ...status.warnings, 'try `swarm doctor` under srun'].join('; ')
      )
    if (status.owner?.hasJoined === true) {
      await onReady(status)
      return
    }
    // A warning about a setting, such as --cpus, does not explain why the provider is not ready.
    reason = status.warnings.find((text) => !text.startsWith('--')) ?? notOffered ?? 'it has not joined'
  }
  if (!ended.aborted) throw new SlurmError(`the provider did not become ready: ${reason}`)
}
