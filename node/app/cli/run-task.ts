/** `swarm run` with a SkyPilot task, a dstack task or a Slurm batch script. */
import { resolve } from 'node:path'
import type { CommonFlags, Invocation } from '../command/command.ts'
import { UsageError } from '../command/errors.ts'
import { ExitCode } from '../command/exit-codes.ts'
import { plain } from '../format/text.ts'
import { flagsAroundFile } from '../submit/after-file.ts'
import { taskParts, withFlags } from '../submit/job-file.ts'
import { submitAndFollow } from './run/run.ts'
import { readEnvironment } from '../submit/job/environment.ts'
import { addRunFileFlags, type RunFileFlags } from '../submit/job/flags.ts'
import { ALL_FIELDS } from '../../jobs/fields/parts.ts'
import { flagLabel } from '../submit/job/needs.ts'
import { readSubmission } from '../submit/job/submission.ts'
import type { Conversion } from '../submit/task-files/conversion.ts'
import { asPipeline, convert, jobFileOf } from '../submit/task-files/convert.ts'
import type { Tool } from '../submit/task-files/detect.ts'
import { startSteps } from './step-runs/run.ts'
import { stepsBody } from '../submit/pipeline/steps-file.ts'
import { type Output, printDetail, printJson, processOutput, warn } from '../terminal/output.ts'

export async function runTask(tool: Tool, invocation: Invocation<RunFileFlags>): Promise<number> {
  const [file = '', ...rest] = invocation.args
  const { flags: userFlags, args } = flagsAroundFile('run', invocation.flags, rest, addRunFileFlags)
  const output = processOutput((userFlags as CommonFlags).json === true)
  const variables = readEnvironment(userFlags.env ?? [], userFlags.envFile ?? [], invocation.env)
  const task = convert(tool, file, { flags: userFlags, args, variables, own: invocation.env })
  const kind = tool === 'Slurm' ? 'Slurm batch script' : `${tool} task`
  if (task.refusals.length > 0)
    throw new UsageError(
      [`this ${kind} cannot run as it is:`, ...task.refusals.map((line) => plain(line))].join('\n  ')
    )
  if (userFlags.quiet !== true) {
    output.err.line(`${plain(file)} is a ${kind}`)
    for (const note of task.notes) printDetail(output.err, plain(note))
  }
  for (const warning of task.warnings) warn(output.err, plain(warning))
  if (userFlags.convert === true) return printJobFile(task, output)
  const shellEnv = { ...invocation.env, ...variables }
  if (task.map !== undefined && userFlags.dryRun !== true) {
    const value = asPipeline(task.job, task.map)
    // A Slurm job array runs as a pipeline. Give that a made-up file name, not the script's: a pipeline's own file is
    // not uploaded, and editing it reruns nothing, which would be wrong for the script.
    return await startSteps({ ...invocation, flags: userFlags, output }, (amend) =>
      stepsBody(
        { value, at: (path) => task.at(path.slice(2)) },
        resolve(`${file.replaceAll('/', '-')}.array`),
        userFlags,
        shellEnv,
        amend
      )
    )
  }
  const parts = taskParts(task, shellEnv)
  const { flags, label } = withFlags(parts, task.typed.flags)
  return await submitAndFollow(
    { ...invocation, flags, args: parts.command, output },
    // A Slurm script is not listed as a secret file, since the providers run it from the upload.
    {
      label,
      isConverted: true,
      // Only Slurm shares the directory from which a task was submitted.
      keepsApart: tool !== 'Slurm',
      typedCommand: args.length === 0 ? [file] : [file, '--', ...args],
      variables: parts.env,
      secretFiles: tool === 'Slurm' ? [] : [resolve(file)],
      jobFile: tool === 'Slurm' && task.job.env === undefined ? undefined : resolve(file)
    }
  )
}

function printJobFile(task: Conversion, output: Output): number {
  // Validate the job as a run would, but with placeholder values, since its secrets need not be set yet.
  const parts = taskParts(task, Object.fromEntries(Object.keys(task.job.env ?? {}).map((name) => [name, ''])))
  const { flags, label } = withFlags(parts, task.typed.flags)
  readSubmission(flags, parts.command, task.typed.own, false, { label })
  for (const [name, { isFlagOnly }] of ALL_FIELDS)
    if (isFlagOnly && flags[name])
      warn(output.err, `a job file cannot hold ${flagLabel(name)}: pass it when you run the file`)
  const document = jobFileOf(task)
  if (output.json) printJson(output, document.toJS())
  else output.out.line(document.toString({ lineWidth: 0, blockQuote: 'literal' }).replace(/\n$/, ''))
  return ExitCode.ok
}
