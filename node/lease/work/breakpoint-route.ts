/** `POST /breakpoint`: a process waits for a debugger, and its stderr may not reach the log. */
import { DEBUGGER_NOTE } from '../../files/transfer/log-notes.ts'
import { JobApiRefusal, type JobApiRoute, reply } from '../../files/job-api/route.ts'

/** The size of a log is watched only where and while its program runs. */
const MAX_NOTES = 10_000

export function breakpointRoute(job: string, say: (line: string) => Promise<void>): JobApiRoute {
  let notes = 0
  return {
    prefix: '/breakpoint',
    async handle(request, response) {
      if (request.method !== 'POST') throw new JobApiRefusal(405, 'breakpoints must use POST')
      if (++notes > MAX_NOTES) throw new JobApiRefusal(429, `the log already has ${MAX_NOTES} breakpoints`)
      await say(`${DEBUGGER_NOTE}a process waits for \`swarm job debug ${job}\``)
      reply(response, 204)
    }
  }
}
