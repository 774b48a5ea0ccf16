/** `swarm run`: dispatches to a single program, a pipeline file, or another tool's task file. */
import { resolveShippedPath } from '../../core/installation.ts'
import type { Invocation } from '../command/command.ts'
import { plain, shellWord } from '../format/text.ts'
import { isYamlFile } from '../submit/after-file.ts'
import type { RunFileFlags } from '../submit/job/flags.ts'
import { refuseUnset } from '../submit/job/unset.ts'
import { hasSteps, notConvertible, taskOf, toolOf } from '../submit/task-files/detect.ts'
import { warn } from '../terminal/output.ts'

export async function runProgramOrSteps(invocation: Invocation<RunFileFlags>): Promise<number> {
  const [first = '', second = ''] = invocation.args
  // Commander removes `--` from `args`, so look for it in `process.argv`.
  const isAfterDashes = process.argv.at(-invocation.args.length - 1) === '--'
  const task = taskOf(invocation.args, isAfterDashes, invocation.flags.convert === true)
  if (task !== undefined)
    return await (await import('./run-task.ts')).runTask(task.tool, { ...invocation, args: task.args })
  if (invocation.flags.convert === true) throw notConvertible(first === 'sbatch' ? second : first)
  const script = /^(bash|sh)$/.test(first) ? second : first
  if (toolOf(script) === 'Slurm')
    warn(
      invocation.output.err,
      `this batch script runs as an ordinary program; for #SBATCH and srun to work, use: swarm run sbatch ${shellWord(plain(script))}`
    )
  if (isYamlFile(first)) {
    if (hasSteps(resolveShippedPath(first))) return await (await import('./step-runs/run.ts')).runSteps(invocation)
  } else refuseUnset(invocation.flags)
  return await (await import('./run/run.ts')).run(invocation)
}
