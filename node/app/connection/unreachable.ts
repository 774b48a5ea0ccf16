/** What commands do when the node ends their wait for an unreachable job. The rule is in `http/routes/wait-limit.ts`. */
import { isatty } from 'node:tty'
import type { JobView } from '../../jobs/job.ts'
import { answer, type ApiClient, NodeAnswerError } from '../http/client.ts'
import { JOB_UNREACHABLE } from '../schema/errors.ts'

/** Whether a person can see the outage and decide. This ignores `--quiet` and pipes such as `| tee`. */
export function hasTerminal(): boolean {
  return [0, 1, 2].some((fd) => isatty(fd))
}

export function isUnreachableError(error: unknown): error is NodeAnswerError {
  return error instanceof NodeAnswerError && error.code === JOB_UNREACHABLE
}

/** Waits for a job's end. Throws the node's error only if it still holds: a suspended command may read it hours late. */
export async function waitUnlessOverdue(client: ApiClient, job: string, signal: AbortSignal): Promise<JobView> {
  const param = { job }
  for (;;) {
    try {
      return await answer(client.jobs[':job'].wait.$get({ param, query: { until: 'ended' } }, { init: { signal } }))
    } catch (error) {
      if (!isUnreachableError(error)) throw error
      const view = await answer(client.jobs[':job'].$get({ param }, { init: { signal } }))
      if (view.unreachableSinceAt !== undefined) throw error
    }
  }
}

/** Runs `work`, but aborts it and throws the node's error once one of the jobs has been unreachable for too long. */
export async function whileReachable<T>(
  client: ApiClient,
  jobs: readonly string[],
  work: (signal: AbortSignal) => Promise<T>
): Promise<T> {
  const over = new AbortController()
  const { signal } = over
  const overdue = Promise.withResolvers<never>()
  for (const job of jobs)
    waitUnlessOverdue(client, job, signal).catch((error: unknown) => {
      // Other failures, such as a node that stops, reach `work` too.
      if (isUnreachableError(error)) overdue.reject(error)
    })
  return await Promise.race([work(signal), overdue.promise]).finally(() => over.abort())
}
