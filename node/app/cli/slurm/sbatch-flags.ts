/** Reads the user's flags for sbatch, and refuses those with which an allocation would not be one provider. */
import { UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import { LONG_NAMES } from '../../submit/task-files/sbatch.ts'

const WITHOUT_VALUE = `contiguous exclusive hold ignore-pbs nice no-kill no-requeue overcommit oversubscribe parsable
  propagate reboot requeue spread-job use-min-nodes verbose`.split(/\s+/)

const ONE_EACH = 'a provider is one task on one node; for more providers, use --count or --max'
const CLASHES: Record<string, string> = {
  time: 'put --time before the --',
  'array nodes ntasks ntasks-per-node ntasks-per-gpu': ONE_EACH,
  signal: 'providers leave before their time ends without it',
  'export export-file get-user-env': "providers get this shell's variables; export yours before the command",
  'job-name': 'Swarm finds its jobs by their names; use --comment',
  clusters: 'export SLURM_CLUSTERS=NAME instead, which `swarm slurm list` and `stop` need too',
  'output error input open-mode chdir': '`swarm slurm list` shows where the logs are',
  'wrap wait quiet test-only help usage version uid gid': 'leave it out; --dry-run shows what Swarm submits'
}
const POOL_CLASHES = { 'dependency requeue hold begin time-min': 'the pool decides when its providers run' }

const RESOURCES = 'gres gpus gpus-per-node gpus-per-task cpus-per-task cpus-per-gpu mem mem-per-cpu mem-per-gpu'.split(
  ' '
)

/** Values by long name, or by letter if that is unknown. As in sbatch, the last one counts. */
export type SbatchFlags = Map<string, string | undefined>

/** @throws UsageError */
export function readSbatchFlags(args: readonly string[], isPool: boolean): SbatchFlags {
  const flags: SbatchFlags = new Map()
  const words = [...args]
  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    const [, written, attached] = /^--([a-z][a-z0-9-]+)(?:=(.*))?$/s.exec(word) ?? /^-([a-z])(.+)?$/is.exec(word) ?? []
    if (written === undefined)
      throw new UsageError(
        `'${plain(word)}' is not a flag of sbatch`,
        'Swarm writes the batch script; after --, pass only flags like --partition=gpu'
      )
    const name = fullName(written)
    const takesValue = !WITHOUT_VALUE.includes(name)
    const isBundle = written.length === 1 && !takesValue && attached !== undefined
    if (isBundle) words.unshift(`-${attached}`)
    const value = attached ?? (takesValue && words[0]?.startsWith('-') === false ? words.shift() : undefined)
    if (/^(?:nodes|ntasks|ntasks-per-node)$/.test(name) && value === '1') continue
    refuseClash(name, { ...CLASHES, ...(isPool ? POOL_CLASHES : {}) })
    flags.set(name, isBundle ? undefined : value)
  }
  return flags
}

export function writeSbatchFlags(flags: SbatchFlags): string[] {
  return [...flags].map(([name, value]) =>
    name.length === 1 ? `-${name}${value ?? ''}` : `--${name}${value === undefined ? '' : `=${value}`}`
  )
}

/** sbatch takes any unique beginning of a name. */
function fullName(written: string): string {
  if (written.length === 1) return { ...LONG_NAMES, h: 'help', V: 'version' }[written] ?? written
  const [only, ...others] = RESOURCES.filter((name) => name.startsWith(written))
  return only !== undefined && others.length === 0 ? only : written
}

function refuseClash(written: string, clashes: Record<string, string>): void {
  for (const [names, hint] of Object.entries(clashes)) {
    const name = names.split(' ').find((one) => one.startsWith(written))
    if (name !== undefined) throw new UsageError(`sbatch's --${name} cannot be used here`, hint)
  }
}
