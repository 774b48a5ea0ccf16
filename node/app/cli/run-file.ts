/** `swarm run`: one program, the steps of a file, or the task file of another tool. */
import { withShipped } from '../../core/installation.ts'
import type { Invocation } from '../command/command.ts'
import { plain, shellWord } from '../format/text.ts'
import { isYamlFile } from '../submit/after-file.ts'
import type { RunFileFlags } from '../submit/job/flags.ts'
import { refuseUnset } from '../submit/job/unset.ts'
import { notConvertible, taskOf, toolOf } from '../submit/task-files/detect.ts'
import { warn } from '../terminal/output.ts'

export async function runProgramOrSteps(given: Invocation<RunFileFlags>): Promise<number> {
  const [first = '', second = ''] = given.args
  // Commander has removed the dashes from `args`.
  const isAfterDashes = process.argv.at(-given.args.length - 1) === '--'
  const task = taskOf(given.args, isAfterDashes, given.flags.convert === true)
  if (task !== undefined) return await (await import('./run-task.ts')).runTask(task.tool, { ...given, args: task.args })
  if (given.flags.convert === true) throw notConvertible(first === 'sbatch' ? second : first)
  const script = /^(bash|sh)$/.test(first) ? second : first
  if (toolOf(script) === 'Slurm')
    warn(
      given.output.err,
      `this batch script runs as an ordinary program; for #SBATCH and srun to work, use: swarm run sbatch ${shellWord(plain(script))}`
    )
  if (isYamlFile(first)) {
    const { hasSteps } = await import('../submit/pipeline/steps-file.ts')
    if (hasSteps(withShipped(first))) return await (await import('./step-runs/run.ts')).runSteps(given)
  } else refuseUnset(given.flags)
  return await (await import('./run/run.ts')).run(given)
}
