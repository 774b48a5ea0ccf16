/** A deputy whose responses a test chooses, beside a node double. */
import type { ExecutionContext } from 'ava'
import type { DeputyView } from '../../../deputies/own/schema.ts'
import type { ListedJob } from '../../../jobs/job.ts'
import { jobOf } from '../../http/_samples.ts'
import { apiClient } from '../../http/client.ts'
import { socketPath } from '../../http/socket.ts'
import { makePlace, serveDouble } from '../_harness.ts'
import { DeputyWork } from '../../remote/deputy-work.ts'

export class DeputyDouble extends DeputyWork {
  readonly requests: string[] = []
  respond: (request: string) => unknown = () => {
    throw new Error('the connection has ended')
  }

  override async call<T>(method: string, path: string): Promise<T> {
    this.requests.push(`${method} ${path}`)
    return this.respond(`${method} ${path}`) as T
  }
}

/** Its ID ends with the time. */
export function jobAt(submittedAt: number, name = 'train', change: Partial<ListedJob> = {}): ListedJob {
  return jobOf({ job: `j-${String(submittedAt).padStart(16, '0')}`, name, submittedAt, ...change })
}

/** @param own the jobs of this machine's node */
export async function deputyDouble(
  t: ExecutionContext,
  view: DeputyView,
  own: ListedJob[] = []
): Promise<DeputyDouble> {
  const { dataDir } = makePlace(t)
  const node = await serveDouble(t, dataDir)
  node.state.jobs = new Map(own.map((job) => [job.job, job]))
  return new DeputyDouble(apiClient(socketPath(dataDir)), socketPath(dataDir), view)
}
