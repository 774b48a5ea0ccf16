import { SwarmError } from '../../../protocol/errors.ts'

/** An invalid trace. The message names the file and line, and describes the accepted format. */
export class TraceError extends SwarmError {
  constructor(file: string, line: number, problem: string) {
    super('TraceError', 'bad-trace', `${file}, line ${line}: ${problem}`)
  }
}
