/** Builds the resource request for one Slurm allocation. */
import { MINUTE_MS, parseDuration } from '../../../core/text/duration.ts'
import { UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import { limitMinutes } from '../../submit/task-files/sbatch.ts'
import { readSbatchFlags, type SbatchFlags, writeSbatchFlags } from './sbatch-flags.ts'

/** Slurm's own defaults are often one core, and either little memory or all of it. */
const DEFAULTS_PER_GPU = { cpus: 4, memoryGib: 16 }
const MAX_MINUTES = 365 * 24 * 60

export interface Request {
  flags: string[]
  minutes: number
  gpus: number
  cpus: number
  /** NaN if the cluster decides. */
  memoryMib: number
}

/**
 * @param args the user's flags for sbatch
 * @param options the values of Swarm's own flags
 * @throws UsageError
 */
export function requestOf(
  args: readonly string[],
  options: { gpus?: number | undefined; time?: string | undefined; isPool?: boolean }
): Request {
  const { time = '4h', isPool = false } = options
  const flags = readSbatchFlags(args, isPool)
  const minutes = minutesOf(time)
  const gpus = addGpus(flags, options.gpus)
  const hasCpus = flags.has('cpus-per-task') || flags.has('cpus-per-gpu')
  const hasMemory = ['mem', 'mem-per-cpu', 'mem-per-gpu'].some((name) => flags.has(name))
  if (!hasCpus) flags.set('cpus-per-task', String(DEFAULTS_PER_GPU.cpus * Math.max(1, gpus)))
  // Some sites derive the memory from the core count and reject --mem. A pool always sets it, because it must know the
  // memory size.
  if (!hasMemory && (!hasCpus || isPool)) flags.set('mem', `${DEFAULTS_PER_GPU.memoryGib * Math.max(1, gpus)}G`)
  const cpus = Number(flags.get('cpus-per-task')) || Number(flags.get('cpus-per-gpu')) * gpus
  const mib = (name: string): number => mibOf(flags.get(name))
  const memoryMib = mib('mem') || mib('mem-per-cpu') * cpus || mib('mem-per-gpu') * gpus
  const fixedFlags = ['--nodes=1', '--ntasks=1', `--time=${minutes}`, '--export=ALL', '--chdir=/', '--no-requeue']
  // Flags without a value go last, so that sbatch cannot consume one of Swarm's flags as their value.
  const userFlags = writeSbatchFlags(new Map([...flags].toSorted(([, a], [, b]) => Number(!a) - Number(!b))))
  return { flags: [...fixedFlags, ...userFlags], minutes, gpus, cpus, memoryMib }
}

function minutesOf(time: string): number {
  const minutes = limitMinutes(time) || Math.ceil(parseDuration(time) / MINUTE_MS)
  if (minutes >= 1 && minutes <= MAX_MINUTES) return minutes
  throw new UsageError(
    `--time: '${plain(time)}' is not a time from 1m to 365d`,
    'write it like 4h, or as for sbatch: 240, 4:00:00 or 1-12'
  )
}

/**
 * Requests GPUs with --gres, which every Slurm version supports, unless the user's flags already request GPUs. Returns
 * the GPU count.
 */
function addGpus(flags: SbatchFlags, wanted: number | undefined): number {
  const gres = flags.get('gres')?.split(',') ?? []
  const entries = [
    gres.filter((entry) => /^(?:gres[:/])?gpu(?::|$)/.test(entry)),
    ...['gpus', 'gpus-per-node', 'gpus-per-task'].map((name) => flags.get(name)?.split(',') ?? [])
  ].find((list) => list.length > 0)
  if (entries === undefined) {
    if (wanted !== 0) flags.set('gres', [...gres, `gpu:${wanted ?? 1}`].join(','))
    return wanted ?? 1
  }
  const count = entries.reduce((sum, entry) => sum + Number(/(?:^|:)(\d+)$/.exec(entry)?.[1] ?? 1), 0)
  if (wanted === undefined || wanted === count) return count
  throw new UsageError(`--gpus requests ${wanted}, but the flags for sbatch request ${count}`, 'use the same number')
}

function mibOf(text = ''): number {
  const [, amount, unit = 'M'] = /^(\d+)(?:([KMGT])B?)?$/.exec(text.toUpperCase()) ?? []
  return Math.ceil(Number(amount) * 1024 ** ('KMGT'.indexOf(unit) - 1))
}
