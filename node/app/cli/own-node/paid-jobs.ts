/** Prevents `swarm stop` from silently ending paid jobs. */
import { backgroundError, CliError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { paidJobsWarning } from '../../job-text/node-stop.ts'
import { type Output, warn } from '../../terminal/output.ts'
import { askConsent, canAsk, isInteractive, YES_NO } from '../../terminal/question.ts'

/**
 * Prints a warning, and in a terminal also asks for confirmation.
 * @throws if the user declines
 */
export async function confirmEndOfPaidJobs(
  output: Output,
  paidJobs: readonly string[],
  isForced: boolean,
  ask: typeof askConsent<boolean> | undefined = canAsk(output) ? askConsent : undefined
): Promise<void> {
  if (paidJobs.length === 0) return
  warn(output.err, paidJobsWarning(paidJobs))
  if (isForced) return
  if (ask === undefined && isInteractive(output))
    throw backgroundError('the node was not stopped', 'run it in the foreground, or add --force')
  if (ask === undefined) return
  if (await ask(output.err, 'Stop the node anyway? [y/N]', YES_NO, false, new AbortController().signal)) return
  const message = 'the node was not stopped; to give a job its whole grace period, run `swarm cancel JOB` first'
  throw new CliError(ExitCode.stopped, 'ERR_STOP_DECLINED', message)
}
