/** `swarm run`: one program, or the steps of a file. */
import { withShipped } from '../../core/installation.ts'
import type { Invocation } from './command/command.ts'
import { isYamlFile } from './run/after-file.ts'
import type { RunFlags } from './run/submission/submission.ts'

export async function runProgramOrSteps(given: Invocation<RunFlags>): Promise<number> {
  const [first = ''] = given.args
  if (isYamlFile(first)) {
    const { hasSteps } = await import('./step-runs/steps-file.ts')
    if (hasSteps(withShipped(first))) return await (await import('./step-runs/run.ts')).runSteps(given)
  }
  return await (await import('./run/run.ts')).run(given)
}
