/** `swarm completion SHELL`: prints a shell completion script for the commands, flags and jobs of `swarm`. */
import { causeName } from '../../../core/text/end-cause.ts'
import { responseJson, apiClient } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { findNode } from '../../connection/connect.ts'
import { UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import { bashScript } from './bash.ts'
import { fishScript } from './fish.ts'
import { completionSpecsOf } from './places.ts'
import { zshScript } from './zsh.ts'
import { isJobId } from '../../connection/resolve-job.ts'

const SCRIPTS = { bash: bashScript, zsh: zshScript, fish: fishScript } as const
/** The install locations from which each shell loads completions automatically. */
const INSTALL_PATHS = {
  bash: '~/.local/share/bash-completion/completions/swarm',
  zsh: '"${fpath[1]}/_swarm"',
  fish: '~/.config/fish/completions/swarm.fish'
} as const

/** Short, because the user is waiting for Tab completion. */
const JOBS_TIMEOUT_MS = 1000
const MAX_JOBS = 50

/** The scripts call this as `swarm completion jobs`, which prints the latest jobs, one per line: ID, tab, name. */
export async function printCompletion(invocation: Invocation<{ state?: string }>): Promise<void> {
  const { args, output } = invocation
  const [shell = ''] = args
  if (shell === 'jobs') return await printJobs(invocation)
  if (!Object.hasOwn(SCRIPTS, shell))
    throw new UsageError(`there is no completion for '${shell}'`, 'use bash, zsh or fish: swarm completion bash')
  const shellName = shell as keyof typeof SCRIPTS
  output.out.write(SCRIPTS[shellName](completionSpecsOf(invocation.command.parent ?? invocation.command)))
  if (output.out.isTerminal)
    output.err.line(
      output.err.colors.dim(`\nto install it: swarm completion ${shellName} > ${INSTALL_PATHS[shellName]}`)
    )
}

/** Prints nothing if the node is not running or does not respond in time. */
async function printJobs({ flags, env, output }: Invocation<{ state?: string }>): Promise<void> {
  try {
    const { socket } = await findNode(flags, env)
    const query = { limit: String(MAX_JOBS), ...(flags.state === 'active' ? { state: 'active' } : {}) }
    const init = { signal: AbortSignal.timeout(JOBS_TIMEOUT_MS) }
    const { jobs } = await responseJson(apiClient(socket).jobs.$get({ query }, { init }))
    for (const { job, name, phase, outcome, dryRun } of jobs) {
      // Print only valid job IDs, because bash applies shell expansion to completion words.
      if (!isJobId(job)) continue
      const state = phase === 'ended' ? causeName(outcome?.cause ?? phase, outcome?.reasonCode) : phase
      output.out.line(`${job}\t${plain(`${name}, ${dryRun === true ? 'dry run' : state}`).replaceAll('\n', ' ')}`)
    }
  } catch {
    // Stay silent: an error message would interrupt the command line being typed.
  }
}
