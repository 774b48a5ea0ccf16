/** Parses the user's flags for sbatch, and rejects those that conflict with running one provider per allocation. */
import { UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import { LONG_NAMES } from '../../submit/task-files/sbatch.ts'

const FLAGS_WITHOUT_VALUE =
  `contiguous exclusive hold ignore-pbs nice no-kill no-requeue overcommit oversubscribe parsable
  propagate reboot requeue spread-job use-min-nodes verbose`.split(/\s+/)

const SINGLE_TASK_HINT = 'a provider is one task on one node; for more providers, use --count or --max'
/** Maps space-separated names of rejected flags to the hint for the user. */
const CONFLICTS: Record<string, string> = {
  time: 'put --time before the --',
  'array nodes ntasks ntasks-per-node ntasks-per-gpu': SINGLE_TASK_HINT,
  signal: 'providers leave before their time ends without it',
  'export export-file get-user-env': "providers get this shell's variables; export yours before the command",
  'job-name': 'Swarm finds its jobs by their names; use --comment',
  clusters: 'export SLURM_CLUSTERS=NAME instead, which `swarm slurm list` and `stop` need too',
  'output error input open-mode chdir': '`swarm slurm list` shows where the logs are',
  'wrap wait quiet test-only help usage version uid gid': 'leave it out; --dry-run shows what Swarm submits'
}
const POOL_CONFLICTS = { 'dependency requeue hold begin time-min': 'the pool decides when its providers run' }

const RESOURCE_FLAGS =
  'gres gpus gpus-per-node gpus-per-task cpus-per-task cpus-per-gpu mem mem-per-cpu mem-per-gpu'.split(' ')

/** Flag values keyed by long name, or by letter if the long name is unknown. As in sbatch, the last occurrence wins. */
export type SbatchFlags = Map<string, string | undefined>

/** @throws UsageError */
export function readSbatchFlags(args: readonly string[], isPool: boolean): SbatchFlags {
  const flags: SbatchFlags = new Map()
  const remainingArgs = [...args]
  for (let arg = remainingArgs.shift(); arg !== undefined; arg = remainingArgs.shift()) {
    const [, rawName, inlineValue] = /^--([a-z][a-z0-9-]+)(?:=(.*))?$/s.exec(arg) ?? /^-([a-z])(.+)?$/is.exec(arg) ?? []
    if (rawName === undefined)
      throw new UsageError(
        `'${plain(arg)}' is not a flag of sbatch`,
        'Swarm writes the batch script; after --, pass only flags like --partition=gpu'
      )
    const name = fullName(rawName)
    const takesValue = !FLAGS_WITHOUT_VALUE.includes(name)
    const isBundle = rawName.length === 1 && !takesValue && inlineValue !== undefined
    if (isBundle) remainingArgs.unshift(`-${inlineValue}`)
    const value =
      inlineValue ?? (takesValue && remainingArgs[0]?.startsWith('-') === false ? remainingArgs.shift() : undefined)
    if (/^(?:nodes|ntasks|ntasks-per-node)$/.test(name) && value === '1') continue
    rejectConflict(name, { ...CONFLICTS, ...(isPool ? POOL_CONFLICTS : {}) })
    flags.set(name, isBundle ? undefined : value)
  }
  return flags
}

export function writeSbatchFlags(flags: SbatchFlags): string[] {
  return [...flags].map(([name, value]) =>
    name.length === 1 ? `-${name}${value ?? ''}` : `--${name}${value === undefined ? '' : `=${value}`}`
  )
}

/** Expands a short or abbreviated flag. sbatch accepts any unique prefix of a long name. */
function fullName(rawName: string): string {
  if (rawName.length === 1) return { ...LONG_NAMES, h: 'help', V: 'version' }[rawName] ?? rawName
  const [match, ...others] = RESOURCE_FLAGS.filter((name) => name.startsWith(rawName))
  return match !== undefined && others.length === 0 ? match : rawName
}

function rejectConflict(rawName: string, conflicts: Record<string, string>): void {
  for (const [names, hint] of Object.entries(conflicts)) {
    const name = names.split(' ').find((one) => one.startsWith(rawName))
    if (name !== undefined) throw new UsageError(`sbatch's --${name} cannot be used here`, hint)
  }
}
