/** `swarm job again JOB`: submits a job with the flags and the program of an earlier one. */
import type { Invocation } from '../../command/command.ts'
import { callerOf, ownRecipe } from '../../connection/own-recipes.ts'
import { connectToOneJob } from './named-job.ts'
import { plain, shellWord } from '../../format/text.ts'
import { answer } from '../../http/client.ts'
import { repeatOf } from '../../submit/again.ts'
import type { RunFlags } from '../../submit/job/submission.ts'
import { warn } from '../../terminal/output.ts'
import { submitAndFollow } from '../run/run.ts'

/** Flags and a program on the command line take precedence over those of the earlier job. */
export async function runAgain(invocation: Invocation<RunFlags>): Promise<number> {
  const [word = '', ...program] = invocation.args
  const { client, job } = await connectToOneJob(invocation)
  const earlier = await ownRecipe(client, job)
  const caller = callerOf(client, job, invocation, (flags) => typedAgain(word, flags))
  const { fields, options, differences } = await repeatOf(earlier, caller)
  return await submitAndFollow(
    { ...invocation, flags: fields, args: program.length > 0 ? program : earlier.command },
    {
      ...options,
      async onSubmitted(repeated) {
        const submitted = await answer(client.jobs[':job'].submission.$get({ param: { job: repeated } }))
        for (const difference of differences(submitted)) warn(invocation.output.err, plain(difference))
      }
    }
  )
}

/** The command as it was typed, with these flags behind the job. */
function typedAgain(job: string, flags: string): string {
  const words = process.argv.slice(2)
  const at = words.indexOf(job) + 1
  return ['swarm', ...words.slice(0, at).map(shellWord), flags, ...words.slice(at).map(shellWord)].join(' ')
}
