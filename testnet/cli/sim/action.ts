/** Helpers shared by all `sim` commands: output, errors, exit codes and interrupts. */
import { printFailure } from '../../../node/app/command/errors.ts'
import { INTERRUPT_EXIT_CODE } from '../../../node/app/terminal/interrupt.ts'
import { ExitCode } from '../../../node/app/command/exit-codes.ts'
import { type Output, processOutput } from '../../../node/app/terminal/output.ts'

/**
 * The exit code of a command that ran correctly but found a problem, such as an invariant violation or a hash mismatch.
 */
export const CHECK_FAILED_EXIT_CODE = 1

/** Runs a command's action, prints its error if it fails, and sets the process's exit code. */
export async function runAction(
  json: true | undefined,
  action: (output: Output) => Promise<number | void>
): Promise<void> {
  const output = processOutput(json === true)
  try {
    process.exitCode = (await action(output)) ?? ExitCode.ok
  } catch (error) {
    process.exitCode = printFailure(error, output, (process.env['DEBUG'] ?? '').includes('swarm'))
  }
}

/** Returns a signal that aborts on the first SIGINT or SIGTERM. A second one exits the process. */
export function onInterrupt(): { signal: AbortSignal } & Disposable {
  const controller = new AbortController()
  const stop = (): void => {
    if (controller.signal.aborted) process.exit(INTERRUPT_EXIT_CODE)
    controller.abort()
  }
  for (const name of ['SIGINT', 'SIGTERM'] as const) process.on(name, stop)
  return {
    signal: controller.signal,
    [Symbol.dispose]() {
      for (const name of ['SIGINT', 'SIGTERM'] as const) process.off(name, stop)
    }
  }
}
