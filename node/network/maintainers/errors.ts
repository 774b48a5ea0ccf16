/** User-facing errors about network files. */
import { errorsWith, type Malformed } from '../../../protocol/errors.ts'

/** A network file cannot be used. The message says what to do next. */
export class NetworkFileError extends errorsWith('NetworkFileError', 'ERR_NETWORK_FILE') {}

/** The error for a file that has too few signatures, or is not a valid successor of the previous version. */
export function notFinished(subject: string, problem: Malformed): NetworkFileError {
  const help = problem.field === 'signatures' ? '; each of them runs: swarm maintainer sign FILE' : ''
  return new NetworkFileError(`${subject} is not finished: ${problemText(problem)}${help}`)
}

/** Formats a validation problem, such as "the seeds are 20, at most 16". */
export function problemText({ field, reason }: Malformed): string {
  return `the ${field} ${reason}`
}
