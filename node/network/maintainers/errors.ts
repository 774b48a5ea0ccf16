/** Errors of network files, as the node and the command line show them. */
import { errorsWith, type Malformed } from '../../../protocol/errors.ts'

/** A network file cannot be used. The message says what to do next. */
export class NetworkFileError extends errorsWith('NetworkFileError', 'ERR_NETWORK_FILE') {}

/** Too few maintainers have signed a file, or it may not follow the one before it. */
export function notFinished(what: string, problem: Malformed): NetworkFileError {
  const help = problem.field === 'signatures' ? '; each of them runs: swarm maintainer sign FILE' : ''
  return new NetworkFileError(`${what} is not finished: ${problemText(problem)}${help}`)
}

/** "the seeds are 20, at most 16". */
export function problemText({ field, reason }: Malformed): string {
  return `the ${field} ${reason}`
}
