/** What one allocation requests from Slurm. */
import { MINUTE_MS, parseDuration } from '../../../core/text/duration.ts'
import { UsageError } from '../../command/errors.ts'
import { plain } from '../../format/text.ts'
import { limitMinutes } from '../../submit/task-files/sbatch.ts'
import { readSbatchFlags, type SbatchFlags, writeSbatchFlags } from './sbatch-flags.ts'

/** For each GPU. Slurm's own defaults are often one core, and either little memory or all of it. */
const USUAL = { cpus: 4, memoryGib: 16 }
const MAX_MINUTES = 365 * 24 * 60

export interface Request {
  flags: string[]
  minutes: number
  gpus: number
  cpus: number
  /** NaN if the cluster decides. */
  memoryMib: number
}

/** @param args the user's flags for sbatch @throws UsageError */
export function requestOf(
  args: readonly string[],
  own: { gpus?: number | undefined; time?: string | undefined; isPool?: boolean }
): Request {
  const { time = '4h', isPool = false } = own
  const flags = readSbatchFlags(args, isPool)
  const minutes = minutesOf(time)
  const gpus = addGpus(flags, own.gpus)
  const hasCpus = flags.has('cpus-per-task') || flags.has('cpus-per-gpu')
  const hasMemory = ['mem', 'mem-per-cpu', 'mem-per-gpu'].some((name) => flags.has(name))
  if (!hasCpus) flags.set('cpus-per-task', String(USUAL.cpus * Math.max(1, gpus)))
  // Some sites derive the memory from the cores, and refuse --mem. A pool has to know it.
  if (!hasMemory && (!hasCpus || isPool)) flags.set('mem', `${USUAL.memoryGib * Math.max(1, gpus)}G`)
  const cpus = Number(flags.get('cpus-per-task')) || Number(flags.get('cpus-per-gpu')) * gpus
  const mib = (name: string): number => mibOf(flags.get(name))
  const memoryMib = mib('mem') || mib('mem-per-cpu') * cpus || mib('mem-per-gpu') * gpus
  const fixed = ['--nodes=1', '--ntasks=1', `--time=${minutes}`, '--export=ALL', '--chdir=/', '--no-requeue']
  // Last, a flag that lacks its value cannot take one of Swarm's for it.
  const given = writeSbatchFlags(new Map([...flags].toSorted(([, a], [, b]) => Number(!a) - Number(!b))))
  return { flags: [...fixed, ...given], minutes, gpus, cpus, memoryMib }
}

function minutesOf(time: string): number {
  const minutes = limitMinutes(time) || Math.ceil(parseDuration(time) / MINUTE_MS)
  if (minutes >= 1 && minutes <= MAX_MINUTES) return minutes
  throw new UsageError(
    `--time: '${plain(time)}' is not a time from 1m to 365d`,
    'write it like 4h, or as for sbatch: 240, 4:00:00 or 1-12'
  )
}

/** Requests GPUs with --gres, which all versions have, unless the user has done it her own way. Returns their number. */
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
