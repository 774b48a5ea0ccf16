/** The RPC server for a confined node's privileged operations ("verbs"). All input from the node is untrusted. */
import type { ChildProcess } from 'node:child_process'
import type { Socket } from 'node:net'
import { PrivilegedError } from '../../error.ts'
import { until } from '../../host/wait.ts'
import type { PrivilegedOptions } from '../../jobs.ts'
import { ResponseChannel } from './answers.ts'
import { RpcCalls } from './calls.ts'
import { SandboxVariants } from './variants.ts'
import { type MonitorResponse, MAX_REQUEST_BYTES, type Request, REQUEST_FD, RequestReader } from './wire.ts'

/** Descriptors 3 and 4 of the node. Node.js marks both close-on-exec when it starts. */
export const NODE_STDIO = ['ipc', 'pipe'] as const

/** Backpressure: reading pauses while the pending requests exceed this size. */
const MAX_PENDING_BYTES = 4 * MAX_REQUEST_BYTES
/** Overhead counted for each request, on top of its size. */
const CALL_OVERHEAD_BYTES = 1024
/** How long in-flight calls may delay the cleanup. */
const SETTLE_MS = 10_000

export interface VerbServer {
  /**
   * Removes everything that the node created. Does nothing if it made no call, since another node may then own the
   * state directory.
   */
  close(): Promise<void>
}

/**
 * Starts serving a node's requests. Kills the node if it sends anything but valid requests.
 * @param child spawned with `NODE_STDIO` in this iteration of the event loop
 */
export function serveVerbs(child: ChildProcess, options: PrivilegedOptions): VerbServer {
  const responses = new ResponseChannel(child)
  // Dispatches calls to the sandbox variant with or without WireGuard.
  const variants = new SandboxVariants(options)
  const calls = new RpcCalls(variants, responses, options)
  const requests = child.stdio[REQUEST_FD] as Socket
  const reader = new RequestReader()
  let pendingBytes = 0

  const serve = async (request: Request, bytes: number): Promise<void> => {
    const { id } = request
    pendingBytes += bytes + CALL_OVERHEAD_BYTES
    if (pendingBytes > MAX_PENDING_BYTES) requests.pause()
    const response = await calls.run(request).then(
      (value): MonitorResponse => ({ type: 'result', id, value }),
      (error: Error): MonitorResponse => {
        const code = error instanceof PrivilegedError ? error.code : 'tool-failed'
        return { type: 'error', id, code, message: error.message }
      }
    )
    await responses.send(response)
    pendingBytes -= bytes + CALL_OVERHEAD_BYTES
    if (pendingBytes <= MAX_PENDING_BYTES) requests.resume()
  }
  requests.on('error', () => {})
  requests.on('data', (chunk: Buffer) => {
    try {
      if (!requests.destroyed) reader.read(chunk, (request, bytes) => void serve(request, bytes))
    } catch (error) {
      process.stderr.write(`swarm: the monitor has killed the node: ${(error as Error).message}\n`)
      child.kill('SIGKILL')
      requests.destroy()
    }
  })

  const close = async (): Promise<void> => {
    requests.destroy()
    responses.close()
    calls.close()
    // Destroy the jobs at once. The final `close` removes anything that in-flight calls create meanwhile.
    await variants.destroyJobs()
    await until(() => pendingBytes === 0, SETTLE_MS)
    await variants.close()
  }
  let closed: Promise<void> | undefined
  return { close: () => (closed ??= close()) }
}
