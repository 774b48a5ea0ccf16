/** Converts a Slurm batch script. On the providers, `_swarm_slurm` runs it on the first node and provides srun. */
import { basename, relative } from 'node:path'
import { crc32 } from 'node:zlib'
import { isNoGpu } from '../../../../protocol/fit/gpu-grammar.ts'
import { DEFAULT_TERM_MS } from '../../../../protocol/limits.ts'
import { MINUTE_MS } from '../../../core/text/duration.ts'
import { JOB_FIELDS } from '../../../jobs/fields/table.ts'
import { shellWord } from '../../format/text.ts'
import { readAs } from '../job/values.ts'
import { isHomeOrAbove, NAME_HOME } from '../job/source.ts'
import { type Conversion, splitWords, type UnconvertedFieldRules, setCount, setMemory, sizeMib } from './conversion.ts'
import { arrayIndexes, type BatchScript, limitMinutes, readBatchScript, warningSignal } from './sbatch.ts'
import { exportLines, packageIndexLines, localPath, unsetLauncherDefaults } from './script.ts'

type Variables = Record<string, string | number | undefined>

const CONVERTED_OPTIONS =
  splitWords(`job-name nodes ntasks ntasks-per-node cpus-per-task cpus-per-gpu mem mem-per-cpu mem-per-gpu
  gres gpus gpus-per-node gpus-per-task time array chdir export output error input open-mode dependency signal`)
const UNCONVERTED_OPTIONS: UnconvertedFieldRules = {
  ignored:
    splitWords(`account partition qos constraint prefer reservation clusters nodelist exclude licenses comment wckey
    mail-type mail-user exclusive oversubscribe overcommit requeue no-requeue no-kill nice priority tmp hint
    threads-per-core cores-per-socket sockets-per-node ntasks-per-core ntasks-per-socket mem-bind gres-flags switches
    contiguous network time-min wait wait-all-nodes parsable quiet verbose profile get-user-env`),
  refused: {
    begin: 'jobs start at once; remove it, and run the command at that time',
    'container-image': 'remove it, and pass --image'
  }
}

/** `task.typed` holds the flags, arguments and variables from the command line. */
export function convertSlurm(task: Conversion): void {
  const { file, job, typed } = task
  const script = readBatchScript(task)
  const { options, at, text } = script
  task.classifyUnconverted(
    Object.fromEntries(Object.entries(options).filter(([name]) => !CONVERTED_OPTIONS.includes(name))),
    UNCONVERTED_OPTIONS,
    at
  )
  if ('dependency' in options) checkDependency(task, at('dependency'), options['dependency'])
  const name = typed.flags.name ?? options['job-name'] ?? basename(file)
  task.setName(name)
  const folder = typed.flags.workingDir ?? localPath(options['chdir'] ?? '.')
  task.set('workingDir', at('chdir'), folder)
  if (typed.flags.workingDir === undefined && isHomeOrAbove(folder, typed.own))
    task.refuse(file, `${folder} is a home directory or contains one; ${NAME_HOME}`)
  const path = relative(folder, file)
  if (path.startsWith('../'))
    task.refuse(file, `it is outside ${folder}, which is uploaded; pass a --working-dir that contains it`)
  convertExport(task, script)
  const variables = {
    SLURM_JOB_NAME: shellWord(name),
    SLURM_OPEN_MODE: convertOpenMode(task, script),
    ...convertResources(task, script),
    ...convertArray(task, script)
  }
  const files = ['output', 'error', 'input'].flatMap((key) => (key in options ? `--${key}=${options[key]}` : []))
  // `hasSlurmSignal` expects the signal as the first argument.
  const runnerOptions = [...convertSignal(task, script), ...files, ...convertTime(task, script)]
  const args = [...runnerOptions, `./${path}`, ...typed.args].map(shellWord)
  const lines = [
    ...packageIndexLines(task),
    ...exportLines(variables),
    `exec python3 -m _swarm_slurm sbatch ${args.join(' ')}`
  ]
  if (task.map === undefined) lines.unshift(unsetLauncherDefaults(task))
  job.command = ['bash', '-c', lines.join('\n')]
  if (/^\s*(module|ml|(conda|mamba|source) activate)\s/m.test(text))
    task.notes.push(
      "module and conda activate load nothing; packages come from the project's files, --requirements, --with and --apt"
    )
}

function convertExport(task: Conversion, { options, at }: BatchScript): void {
  const entries = options['export']?.split(',') ?? ['ALL']
  const pairs = entries.filter((entry) => !/^(ALL|NONE|NIL)$/i.test(entry)).map((entry) => entry.split(/=(.*)/s))
  if (pairs.length > 0)
    task.set('env', at('export'), Object.fromEntries(pairs.map(([name, value = null]) => [name, value])))
  if (entries.some((entry) => /^ALL$/i.test(entry)))
    task.notes.push("this shell's variables are not exported; pass them with --env NAME")
}

function convertResources(task: Conversion, script: BatchScript): Variables {
  const { options, at } = script
  const count = (name: string): number | undefined => {
    const text = options[name]
    if (text === undefined) return undefined
    return /^[1-9]\d*$/.test(text) ? Number(text) : task.refuse(at(name), 'use a positive whole number')
  }
  const [tasks, perNode, perTask, perGpu] = ['ntasks', 'ntasks-per-node', 'cpus-per-task', 'cpus-per-gpu'].map(count)
  if ('gpus' in options && 'gpus-per-task' in options && (tasks ?? perNode) === undefined)
    task.refuse(at('gpus-per-task'), 'the number of tasks is not derived from --gpus; add #SBATCH --ntasks')
  const nodes = options['nodes']?.replace(/-\d+$/, '') ?? (tasks && perNode ? Math.ceil(tasks / perNode) : 1)
  setCount(task, 'nodes', at('nodes'), Number(nodes))
  const tasksOnNode = (tasks === undefined ? perNode : Math.ceil(tasks / task.nodes)) || 1
  const gpus = convertGpus(task, script, tasksOnNode)
  const cpus = Math.max(tasksOnNode * (perTask ?? 1), gpus * (perGpu ?? 0))
  task.set('cpus', at('cpus-per-task'), cpus)
  const variables: Variables = {
    SLURM_NTASKS: tasks,
    SLURM_NTASKS_PER_NODE: perNode && tasksOnNode,
    SLURM_CPUS_PER_TASK: perTask,
    SLURM_CPUS_PER_GPU: perGpu,
    SLURM_CPUS_ON_NODE: Math.max(cpus, Math.floor(Number(task.typed.flags.cpus)) || 0)
  }
  for (const [name, scope, multiplier] of [
    ['mem', 'NODE', 1],
    ['mem-per-cpu', 'CPU', cpus],
    ['mem-per-gpu', 'GPU', gpus]
  ] as const) {
    if (options[name] === undefined) continue
    const mib = sizeMib(options[name], 'M')
    setMemory(task, at(name), mib * multiplier)
    variables[`SLURM_MEM_PER_${scope}`] = mib || undefined
  }
  if (task.isOverridden('gpus') && isNoGpu(task.typed.flags.gpus ?? 0)) return variables
  for (const name of ['gpus', 'gpus-per-node', 'gpus-per-task'])
    variables[`SLURM_${name.toUpperCase().replaceAll('-', '_')}`] = options[name] && shellWord(options[name])
  return variables
}

/** Returns the number of GPUs per node. */
function convertGpus(task: Conversion, { options, at }: BatchScript, tasksOnNode: number): number {
  let gpus = 0
  for (const [name, multiplier] of [
    ['gpus-per-task', tasksOnNode],
    ['gpus', 1],
    ['gpus-per-node', 1],
    ['gres', 1]
  ] as const) {
    if (options[name] === undefined) continue
    const found = /^gpu(?::(?!\d+$)([\w.-]+))?(?::(\d+))?$/.exec(
      name === 'gres' ? options[name] : `gpu:${options[name]}`
    )
    const [, model, count = 1] = found ?? []
    const amount = (Number(count) * multiplier) / (name === 'gpus' ? task.nodes : 1)
    if (found === null || !Number.isInteger(amount)) {
      task.refuse(at(name), 'only the same GPUs on every node can be requested; state them with --gpus', 'gpus')
      continue
    }
    gpus = amount
    if (gpus > 0) task.set('gpus', at(name), [model?.replace(/[_-](\d+)gb?$/i, ':$1GB') ?? [], gpus].flat().join(':'))
  }
  return gpus
}

/**
 * A map worker runs many array tasks, so their time limit is passed to each task, and can only raise the job's. A
 * shorter one becomes the job's duration, so that a network's limit refuses the tasks instead of cutting them short.
 */
function convertTime(task: Conversion, { options: { time }, at }: BatchScript): string[] {
  const { maxTime } = task.typed.flags
  if (maxTime !== undefined)
    return task.map === undefined ? [] : [`--seconds=${readAs(JOB_FIELDS.maxTime.kind, '--max-time', maxTime) / 1000}`]
  if (time === undefined || task.isOverridden('maxTime')) return []
  const minutes = limitMinutes(time)
  if (!(minutes > 0)) return task.refuse(at('time'), 'a job needs a time limit; pass one, such as --max-time 12h') ?? []
  if (task.map === undefined || minutes * MINUTE_MS > DEFAULT_TERM_MS) task.set('maxTime', at('time'), `${minutes}m`)
  else task.set('duration', at('time'), `${minutes}m`)
  return task.map === undefined ? [] : [`--seconds=${minutes * 60}`]
}

function convertSignal(task: Conversion, { options: { signal, time }, at, text }: BatchScript): string[] {
  if (signal === undefined) return []
  const parsedSignal = warningSignal(signal)
  if (parsedSignal === undefined)
    return task.refuse(at('signal'), 'use a signal and at most 65535 seconds, like USR1@120 or B:TERM@60') ?? []
  if (task.map !== undefined && (time ?? task.typed.flags.maxTime) === undefined)
    task.refuse(at('signal'), 'the array tasks have no time limit; pass one, such as --max-time 12h')
  if (!parsedSignal.startsWith('B:') && !/\bsrun\b/.test(text))
    task.notes.push("as in Slurm, --signal reaches only srun's tasks; with B: before it, it reaches the script")
  return [`--signal=${parsedSignal}`]
}

function convertArray(task: Conversion, { options: { array }, at, text }: BatchScript): Variables {
  if (array === undefined) return {}
  const [, ranges = '', concurrencyLimit] = /^(.*?)(%\d+)?$/.exec(array) ?? []
  const indexes = arrayIndexes(ranges)
  if (indexes === undefined) return task.refuse(at('array'), 'use indexes like 0-15, 1,3,5 or 0-15:4') ?? {}
  if (task.nodes > 1) task.refuse(at('array'), 'each array task runs on one provider; pass --nodes 1')
  if (concurrencyLimit === '%1')
    task.refuse(
      at('array'),
      "array tasks run in parallel and cannot read each other's files; remove %1 if they are independent"
    )
  else if (concurrencyLimit !== undefined) task.ignored.push(`the array's limit ${concurrencyLimit}`)
  const first = indexes[0] ?? 0
  const last = indexes.at(-1) ?? 0
  task.map = last - first + 1 === indexes.length ? [`${first}..${last}`] : indexes.map((index) => `${index}..${index}`)
  delete task.job.perNode
  return {
    SLURM_ARRAY_TASK_ID: '{}',
    // Derived from the script, so that it is the same for all tasks, including those of a re-run.
    SLURM_ARRAY_JOB_ID: 1 + (crc32(text) % 10_000_000),
    SLURM_ARRAY_TASK_COUNT: indexes.length,
    SLURM_ARRAY_TASK_MIN: first,
    SLURM_ARRAY_TASK_MAX: last,
    SLURM_ARRAY_TASK_STEP: /^\d+-\d+:(\d+)$/.exec(ranges)?.[1] ?? 1
  }
}

/**
 * `--after` is Slurm's `afterok`. The other kinds also start after a success, except for `afternotok`: its recovery
 * script must not run then.
 */
function checkDependency(task: Conversion, location: string, value = ''): void {
  if (value.includes('afternotok'))
    return task.refuse(
      location,
      'a job can only wait until all others have succeeded; remove this line, and use --after for that'
    )
  task.refuse(location, 'name the earlier job with --after', 'after')
  if (task.typed.flags.after !== undefined && !value.split(',').every((part) => /^afterok:[^?]+$/.test(part)))
    task.warnings.push(`${location}: --after replaces it, so this job starts only if all the named jobs succeed`)
}

/** As in Slurm, only the first letter counts, and the variable passes it on to `srun`. */
function convertOpenMode(task: Conversion, { options, at }: BatchScript): string | undefined {
  if (!('open-mode' in options)) return undefined
  const letter = options['open-mode']?.[0]?.toLowerCase()
  if (letter !== 'a' && letter !== 't') task.refuse(at('open-mode'), 'write append or truncate')
  return letter
}
