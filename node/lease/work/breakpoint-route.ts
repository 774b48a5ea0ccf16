/** `/breakpoint` tells a stopped process whether a debugger may attach. POST also announces the stop in the log. */
import { DEBUGGER_NOTE } from '../../files/transfer/log-notes.ts'
import { JobApiRefusal, type JobApiRoute, reply } from '../../files/job-api/route.ts'

/** Bounds the log, whose size is otherwise checked only while the program runs on this member. */
const MAX_NOTES = 10_000

export function breakpointRoute(
  job: string,
  mayAttach: () => boolean,
  say: (line: string) => Promise<void>
): JobApiRoute {
  let notes = 0
  return {
    prefix: '/breakpoint',
    async handle(request, response) {
      if (!mayAttach()) throw new JobApiRefusal(403, 'this provider does not allow attaching to running jobs')
      if (request.method !== 'POST') return reply(response, 204)
      if (++notes > MAX_NOTES) throw new JobApiRefusal(429, `the log already has ${MAX_NOTES} breakpoints`)
      await say(`${DEBUGGER_NOTE}a process waits for \`swarm job debug ${job}\``)
      reply(response, 204)
    }
  }
}
