/** The top of a session's log: the provider's notes, such as a failed build, and the output of the setup script. */
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { type ApiClient, bytes } from '../../http/client.ts'

/** `_swarm_dev/__main__.py` prints it. */
const READY = 'swarm: the session is ready'

/** Whether the session has become ready. With `follow`, waits for that or for the end of the job. */
export async function readStartLog(client: ApiClient, job: string, follow?: (line: string) => void): Promise<boolean> {
  const done = new AbortController()
  const query = { follow: follow === undefined ? ('false' as const) : ('true' as const) }
  const log = client.jobs[':job'].logs.$get({ param: { job }, query }, { init: { signal: done.signal } })
  const input = Readable.from(bytes(log), { objectMode: false }).on('error', () => {})
  try {
    for await (const line of createInterface({ input }).on('error', () => {})) {
      if (line.endsWith(READY)) return true
      follow?.(line)
    }
    return false
  } finally {
    done.abort()
  }
}
