/**
 * Runs `swarm start` inside a Slurm allocation. Stops the node if it cannot run jobs, which releases the allocation.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { isGpu } from '../../../../protocol/fit/units.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { SlurmError } from '../../../jobs/pool/slurm/client.ts'
import { responseJson, apiClient } from '../../http/client.ts'
import { socketPath } from '../../http/socket.ts'

const CLI_MAIN = fileURLToPath(new URL('../../cli/main.ts', import.meta.url))
const READY_TIMEOUT_MS = 600_000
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

/**
 * Resolves with the node's exit code. Never settles before the node has exited.
 * @throws SlurmError
 */
export async function runProvider(options: ProviderOptions): Promise<number> {
  const { dataDir, env, stop, stopMs } = options
  if (stop.aborted) return 0
  const args = ['--disable-sigusr1', '--preserve-symlinks', '--', CLI_MAIN, 'start', '--data-dir', dataDir]
  const child = spawn(process.execPath, args, { env, stdio: 'inherit' })
  const terminate = (): void => {
    child.kill('SIGTERM')
    setTimeout(() => child.kill('SIGKILL'), stopMs).unref()
  }
  stop.addEventListener('abort', terminate)
  const exited = new AbortController()
  const startFailure = waitUntilReady(options, AbortSignal.any([stop, exited.signal])).catch((error: Error) => {
    terminate()
    return error
  })
  const [code, signal] = (await once(child, 'exit').finally(() => exited.abort())) as [number | null, string | null]
  const error = await startFailure
  if (error !== undefined) throw error
  // A node killed by SIGTERM was still starting and had nothing to save, so this counts as a clean exit.
  if (stop.aborted && (signal === 'SIGTERM' || code === 143)) return 0
  if (code === null) throw new SlurmError(`the provider's node was killed by ${signal}`)
  return code
}

async function waitUntilReady(
  { dataDir, gpus, onReady }: ProviderOptions,
  abortSignal: AbortSignal
): Promise<undefined> {
  const client = apiClient(socketPath(dataDir))
  const signal = AbortSignal.any([abortSignal, AbortSignal.timeout(READY_TIMEOUT_MS)])
  let reason = 'its node does not answer'
  for (; !signal.aborted; await delay(POLL_MS)) {
    const status = await responseJson(client.status.$get({}, { init: { signal } })).catch(() => undefined)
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
  if (!abortSignal.aborted) throw new SlurmError(`the provider did not become ready: ${reason}`)
}
