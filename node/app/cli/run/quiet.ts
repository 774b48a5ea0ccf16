/** `--quiet`: shows Swarm's own messages only if the run fails, so that cron sends no mail for a successful run. */
import { ExitCode } from '../../command/exit-codes.ts'
import { type Output, plainSink } from '../../terminal/output.ts'

/**
 * Only the end of the buffered output is kept. With `--json` it includes the program's log, whose last lines explain a
 * failure.
 */
const MAX_CHARS = 256 * 1024

/** Runs `work` with stderr buffered, and prints the buffer if the exit code is not 0. */
export async function quietly(output: Output, work: (output: Output) => Promise<number>): Promise<number> {
  const { err } = output
  let buffered = ''
  const sink = plainSink((text) => {
    buffered = `${buffered}${typeof text === 'string' ? text : Buffer.from(text).toString()}`.slice(-MAX_CHARS)
  }, err.colors)
  let code: number = ExitCode.internal
  try {
    code = await work({ ...output, err: sink })
    return code
  } finally {
    if (code !== ExitCode.ok) err.write(buffered)
  }
}
