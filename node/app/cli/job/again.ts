/** `swarm job again JOB`: submits a job with the flags and the program of an earlier one. */
import type { Invocation } from '../../command/command.ts'
import { callerOf, verifiedRecipe } from '../../connection/own-recipes.ts'
import { connectToOneJob } from './named-job.ts'
import { plain, shellWord } from '../../format/text.ts'
import { responseJson } from '../../http/client.ts'
import { repeatOf } from '../../submit/again.ts'
import type { RunFlags } from '../../submit/job/submission.ts'
import { warn } from '../../terminal/output.ts'
import { submitAndFollow } from '../run/run.ts'

/** Flags and a program on the command line take precedence over those of the earlier job. */
export async function runAgain(invocation: Invocation<RunFlags>): Promise<number> {
  const [jobArgument = '', ...program] = invocation.args
  const { client, job } = await connectToOneJob(invocation)
  const earlierSubmission = await verifiedRecipe(client, job)
  const caller = callerOf(client, job, invocation, (flags) => commandLineWith(jobArgument, flags))
  const { fields, options, differences } = await repeatOf(earlierSubmission, caller)
  return await submitAndFollow(
    { ...invocation, flags: fields, args: program.length > 0 ? program : earlierSubmission.command },
    {
      ...options,
      passesInput: true,
      hadInput: program.length === 0 && earlierSubmission.hadInput,
      inherited: Object.fromEntries(Object.entries(fields).filter(([name]) => !Object.hasOwn(invocation.flags, name))),
      async onSubmitted(newJob, manager) {
        const submitted = await responseJson(manager.jobs[':job'].submission.$get({ param: { job: newJob } }))
        for (const difference of differences(submitted)) warn(invocation.output.err, plain(difference))
      }
    }
  )
}

/** Rebuilds the user's command line, with `flags` inserted after the job argument. */
function commandLineWith(job: string, flags: string): string {
  const argv = process.argv.slice(2)
  const insertAt = argv.indexOf(job) + 1
  return ['swarm', ...argv.slice(0, insertAt).map(shellWord), flags, ...argv.slice(insertAt).map(shellWord)].join(' ')
}
