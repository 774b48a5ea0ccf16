/** `swarm network limit` shows and sets the limits of a managed network. */
import { MAX_GPU_LIMIT } from '../../../../protocol/network/members/records.ts'
import { formatDuration } from '../../../core/text/duration.ts'
import type { LimitChange } from '../../../jobs/members/admin.ts'
import type { LimitsView, MemberDecision } from '../../../jobs/members/schema.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { connect } from '../../connection/connect.ts'
import { OUTDATED_MEMBERS_WARNING } from '../../format/machines.ts'
import { printTable } from '../../format/table.ts'
import { plain, shellWord } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { responseJson } from '../../http/client.ts'
import { ifGiven, readInteger, time } from '../../submit/job/values.ts'
import { printJson, type Sink, warn } from '../../terminal/output.ts'
import { printConfirmations } from './members.ts'

interface LimitFlags {
  gpus?: string
  maxTime?: string
}

export async function limitNetwork(invocation: Invocation<LimitFlags>): Promise<void> {
  const { flags, args, output } = invocation
  const [name] = args
  if (name !== undefined && flags.gpus === undefined)
    throw new UsageError(
      'an exception concerns only GPUs, so a name needs --gpus',
      `run: swarm network limit ${shellWord(plain(name))} --gpus 4`
    )
  const change = { name, gpus: ifGiven(flags.gpus, readGpus), maxTimeMs: ifGiven(flags.maxTime, readMaxTime) }
  const { limits } = (await connect(invocation)).network
  if (change.gpus === undefined && change.maxTimeMs === undefined) {
    const view = await responseJson(limits.$get())
    if (output.json) return printJson(output, view)
    printLimits(output.out, view)
    if (view.mayBeOutdated) warn(output.err, OUTDATED_MEMBERS_WARNING)
    return
  }
  const result = await responseJson(limits.$patch({ json: change }))
  if (output.json) return printJson(output, result)
  printLimits(output.out, result)
  printConfirmations(output.err, result)
}

function readGpus(value: string): LimitChange['gpus'] {
  return value === 'none' || value === 'default' ? value : readInteger('--gpus', value, 0, MAX_GPU_LIMIT)
}

function readMaxTime(value: string): LimitChange['maxTimeMs'] {
  return value === 'none' ? value : time('--max-time', value, ['1m', '365d'])
}

function printLimits(out: Sink, { gpus, exceptions, maxTimeMs }: Omit<LimitsView, 'mayBeOutdated'>): void {
  printTable(
    out,
    [{ name: 'each member', gpus }, ...exceptions],
    [
      { head: 'WHO', least: 8, cell: ({ name }) => plain(name) },
      { head: 'GPUS', cell: (row) => (row.gpus === 'none' ? 'no limit' : String(row.gpus)) },
      { head: 'MAX TIME', cell: () => (maxTimeMs === 'none' ? 'no limit' : formatDuration(maxTimeMs)) }
    ]
  )
}

/** Whom a decision concerns. A limit also has its value: `ben: 4 GPUs`. */
export function subjectText({ name, limit }: Pick<MemberDecision, 'name' | 'limit'>): string {
  if (limit === undefined) return plain(name)
  const { rule, value } = limit
  const who = plain(name) || 'each member'
  if (value === 'default') return `${who}: no exception`
  if (value === 'none') return `${who}: no ${rule === 'gpus' ? 'GPU' : 'time'} limit`
  return `${who}: ${rule === 'gpus' ? count(value, 'GPU') : `--max-time ${formatDuration(value)}`}`
}
