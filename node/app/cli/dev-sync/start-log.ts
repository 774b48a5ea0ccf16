/**
 * Reads the start of a `swarm dev` session's log: the provider's messages, such as a failed build, and the setup
 * script's output.
 */
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { type ApiClient, responseBytes } from '../../http/client.ts'

/** Printed by `_swarm_dev/__main__.py`. */
const READY_MARKER = 'swarm: the session is ready'

/**
 * Returns whether the session is ready. If `onLine` is given, calls it with each line, and waits until the session is
 * ready or the job ends.
 */
export async function readStartLog(client: ApiClient, job: string, onLine?: (line: string) => void): Promise<boolean> {
  const controller = new AbortController()
  const query = { follow: onLine === undefined ? ('false' as const) : ('true' as const) }
  const log = client.jobs[':job'].logs.$get({ param: { job }, query }, { init: { signal: controller.signal } })
  const input = Readable.from(responseBytes(log), { objectMode: false }).on('error', () => {})
  try {
    for await (const line of createInterface({ input }).on('error', () => {})) {
      if (line.endsWith(READY_MARKER)) return true
      onLine?.(line)
    }
    return false
  } finally {
    controller.abort()
  }
}
