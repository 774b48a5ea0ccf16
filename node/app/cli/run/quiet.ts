/** `--quiet`: what Swarm says of a run is shown only if it fails, so that cron sends no mail for a run that went well. */
import { ExitCode } from '../../command/exit-codes.ts'
import { type Output, plainSink } from '../../terminal/output.ts'

/** With `--json`, the program's log is among it. Its end says why a run has failed. */
const MAX_CHARS = 256 * 1024

/** Calls `work` with an output whose standard error is held back, and prints that if `work` does not end with 0. */
export async function quietly(output: Output, work: (output: Output) => Promise<number>): Promise<number> {
  const { err } = output
  let held = ''
  const sink = plainSink((text) => {
    held = `${held}${typeof text === 'string' ? text : Buffer.from(text).toString()}`.slice(-MAX_CHARS)
  }, err.colors)
  let code: number = ExitCode.internal
  try {
    code = await work({ ...output, err: sink })
    return code
  } finally {
    if (code !== ExitCode.ok) err.write(held)
  }
}
