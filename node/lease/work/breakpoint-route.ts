/**
 * `/breakpoint` tells a process that hit a breakpoint whether a debugger may attach. POST also announces the breakpoint
 * in the job's log.
 */
import { DEBUGGER_NOTE } from '../../files/transfer/log-notes.ts'
import { JobApiRefusal, type JobApiRoute, reply } from '../../files/job-api/route.ts'

/** Bounds the log, whose size is otherwise checked only while the program runs on this member. */
const MAX_ANNOUNCEMENTS = 10_000

export function breakpointRoute(
  job: string,
  mayAttach: () => boolean,
  appendToLog: (line: string) => Promise<void>
): JobApiRoute {
  let announcementCount = 0
  return {
    prefix: '/breakpoint',
    async handle(request, response) {
      if (!mayAttach()) throw new JobApiRefusal(403, 'this provider does not allow attaching to running jobs')
      if (request.method !== 'POST') return reply(response, 204)
      if (++announcementCount > MAX_ANNOUNCEMENTS)
        throw new JobApiRefusal(429, `the log already has ${MAX_ANNOUNCEMENTS} breakpoints`)
      await appendToLog(`${DEBUGGER_NOTE}a process waits for \`swarm job debug ${job}\``)
      reply(response, 204)
    }
  }
}
