/** `swarm job again JOB`: submits a job with the flags and the program of an earlier one. */
import { resolve } from 'node:path'
import { isDevSession } from '../../../../protocol/fit/features.ts'
import { NOTEBOOK_TOKEN } from '../../../jobs/running/requester/notebook.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { shellWord } from '../../format/text.ts'
import { isFinetune } from '../../job-text/unfinished-adapter.ts'
import { withFlags } from '../../submit/job-file.ts'
import { flagLabel, type LabelOf } from '../../submit/job/needs.ts'
import { submitAndFollow } from '../run/run.ts'
import type { RunFlags } from '../../submit/job/submission.ts'
import { earlierWithoutUnset } from '../../submit/job/unset.ts'
import { connectToJob } from '../../connection/resolve-job.ts'
import { flagsAgain, lostVariables, variablesAgain } from '../../submit/again.ts'
import { ownRecipe } from '../../connection/own-recipes.ts'

/** Flags and a program on the command line take precedence over those of the earlier job. */
export async function runAgain(invocation: Invocation<RunFlags>): Promise<number> {
  const { flags: typed, args, output } = invocation
  const [word, ...program] = args
  const { client, job } = await connectToJob(invocation)
  const earlier = earlierWithoutUnset(await ownRecipe(client, job), typed)
  if (earlier.variables.includes(NOTEBOOK_TOKEN))
    throw new UsageError(
      `${job} is a notebook, and \`swarm job again\` repeats only programs`,
      'start a new one with `swarm notebook` and the same flags'
    )
  if (isDevSession(earlier.command))
    throw new UsageError(`${job} is a session of \`swarm dev\``, 'start a new one with `swarm dev` and the same flags')
  if (isFinetune(earlier))
    throw new UsageError(
      `${job} is a fine-tuning, whose memory is estimated for each run`,
      `repeat its \`swarm finetune\` command, or continue it if it was stopped: swarm finetune --resume ${job}`
    )
  const { flags: before, hasLostWebhook } = flagsAgain(earlier)
  if (hasLostWebhook && typed.notify === undefined)
    output.err.line(`the webhook URL of ${job} is not stored; pass it again with --notify`)
  const label: LabelOf = (key) => `${flagLabel(key)} of ${job}`
  const merged = withFlags({ flags: before, label }, typed)
  const variables = variablesAgain(earlier, typed, invocation.env)
  if (variables.missing.length > 0) throw lostVariables(earlier, variables, typedAgain(word ?? '', variables.missing))
  const { err } = output
  return await submitAndFollow(
    {
      ...invocation,
      flags: { ...merged.flags, env: variables.env, envFile: variables.envFile },
      args: program.length > 0 ? program : earlier.command
    },
    {
      label: merged.label,
      variables: variables.fromJobFile,
      secretFiles: earlier.jobFile === undefined ? [] : [earlier.jobFile],
      jobFile: earlier.jobFile,
      onPacked({ sha256 }) {
        if (sha256 === earlier.archive) return
        const dir = resolve(merged.flags.workingDir ?? '.')
        err.line(
          dir === before.workingDir
            ? `${dir} has changed since ${job}; its current files are uploaded`
            : `${job} used the files in ${before.workingDir}; this job uses those in ${dir}`
        )
      }
    }
  )
}

/** The command as it was typed, with these variables behind the job. */
function typedAgain(job: string, variables: readonly string[]): string {
  const words = process.argv.slice(2)
  const at = words.indexOf(job) + 1
  const added = variables.map((name) => `-e ${name}=…`)
  return ['swarm', ...words.slice(0, at).map(shellWord), ...added, ...words.slice(at).map(shellWord)].join(' ')
}
