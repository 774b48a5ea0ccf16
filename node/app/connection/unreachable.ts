/**
 * Handles the node's timeout on waiting for an unreachable job. The timeout is defined in `http/routes/wait-limit.ts`.
 */
import { isatty } from 'node:tty'
import type { JobView } from '../../jobs/job.ts'
import { responseJson, type ApiClient, NodeAnswerError } from '../http/client.ts'
import { JOB_UNREACHABLE } from '../schema/errors.ts'

/** Whether a user can see the outage and decide what to do. This ignores `--quiet` and pipes such as `| tee`. */
export function hasTerminal(): boolean {
  return [0, 1, 2].some((fd) => isatty(fd))
}

export function isUnreachableError(error: unknown): error is NodeAnswerError {
  return error instanceof NodeAnswerError && error.code === JOB_UNREACHABLE
}

/**
 * Waits for a job to end. Throws the node's "unreachable" error only if the job is still unreachable, since a suspended
 * command may receive that error hours late.
 */
export async function waitUnlessOverdue(client: ApiClient, job: string, signal: AbortSignal): Promise<JobView> {
  const param = { job }
  for (;;) {
    try {
      return await responseJson(
        client.jobs[':job'].wait.$get({ param, query: { until: 'ended' } }, { init: { signal } })
      )
    } catch (error) {
      if (!isUnreachableError(error)) throw error
      const view = await responseJson(client.jobs[':job'].$get({ param }, { init: { signal } }))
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
  const controller = new AbortController()
  const { signal } = controller
  const overdue = Promise.withResolvers<never>()
  for (const job of jobs)
    waitUnlessOverdue(client, job, signal).catch((error: unknown) => {
      // Ignore other failures, such as a node shutdown: `work` fails with them too.
      if (isUnreachableError(error)) overdue.reject(error)
    })
  return await Promise.race([work(signal), overdue.promise]).finally(() => controller.abort())
}
