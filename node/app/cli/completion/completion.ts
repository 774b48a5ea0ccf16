/** `swarm completion SHELL`: prints a script with which a shell completes the commands, flags and jobs of `swarm`. */
import { causeName } from '../../../core/text/end-cause.ts'
import { answer, apiClient } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { findNode } from '../../connection/connect.ts'
import { UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import { bashScript } from './bash.ts'
import { fishScript } from './fish.ts'
import { placesOf } from './places.ts'
import { zshScript } from './zsh.ts'
import { isJobId } from '../../connection/resolve-job.ts'

const SCRIPTS = { bash: bashScript, zsh: zshScript, fish: fishScript } as const
/** Where the scripts belong, so that the shell finds them by itself. */
const PLACES = {
  bash: '~/.local/share/bash-completion/completions/swarm',
  zsh: '"${fpath[1]}/_swarm"',
  fish: '~/.config/fish/completions/swarm.fish'
} as const

/** Somebody waits with a finger on the Tab key. */
const JOBS_TIMEOUT_MS = 1000
const SHOWN_JOBS = 50

/** With `jobs`, which the scripts call, prints the latest jobs: a line each, with id, tab and name. */
export async function printCompletion(invocation: Invocation<{ state?: string }>): Promise<void> {
  const { args, output } = invocation
  const [shell = ''] = args
  if (shell === 'jobs') return await printJobs(invocation)
  if (!Object.hasOwn(SCRIPTS, shell))
    throw new UsageError(`there is no completion for '${shell}'`, 'use bash, zsh or fish: swarm completion bash')
  const known = shell as keyof typeof SCRIPTS
  output.out.write(SCRIPTS[known](placesOf(invocation.command.parent ?? invocation.command)))
  if (output.out.isTerminal)
    output.err.line(output.err.colors.dim(`\nto install it: swarm completion ${known} > ${PLACES[known]}`))
}

/** Prints nothing if the node does not run or does not answer at once. */
async function printJobs({ flags, env, output }: Invocation<{ state?: string }>): Promise<void> {
  try {
    const { socket } = await findNode(flags, env)
    const query = { limit: String(SHOWN_JOBS), ...(flags.state === 'active' ? { state: 'active' } : {}) }
    const init = { signal: AbortSignal.timeout(JOBS_TIMEOUT_MS) }
    const { jobs } = await answer(apiClient(socket).jobs.$get({ query }, { init }))
    for (const { job, name, phase, outcome, dryRun } of jobs) {
      // Bash expands the words that it completes.
      if (!isJobId(job)) continue
      const state = phase === 'ended' ? causeName(outcome?.cause ?? phase) : phase
      output.out.line(`${job}\t${plain(`${name}, ${dryRun === true ? 'dry run' : state}`).replaceAll('\n', ' ')}`)
    }
  } catch {
    // An error message would stand in the middle of what the user types.
  }
}
