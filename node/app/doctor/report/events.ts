/** Collects a node's recent events for a bug report, keeping only fields that cannot identify its owner or its jobs. */
import { RefusalCode } from '../../../../protocol/messages/market.ts'
import { EndCause } from '../../../../protocol/messages/messages.ts'
import { LeasePhase } from '../../../../protocol/provider/lease-phases.ts'
import { tryParseJsonObject, stringOrEmpty } from '../../../core/text/json.ts'
import { JobPhase } from '../../../jobs/job.ts'
import { lastLines } from '../../../lease/runtime/tail.ts'
import { causesIn } from './causes.ts'

const MAX_EVENTS = 300
/** How many bytes are read from the end of a log. */
export const TAIL_BYTES = 512 * 1024

/** Event names, such as `job:ended`, are constants in Swarm's code, so they are safe to include. */
const EVENT_NAME = /^[a-z-]+:[a-z-]+$/
/** These events are so frequent that they would crowd out the failure. Refusals, which have a `code`, are kept. */
const ROUTINE_EVENTS = /^(?:message:(?:sent|received)|journal:written)$/
const NUMBER_FIELD = /^(?:attempt|epoch|exitCode|ms|[a-z]+(?:Ms|Bytes|Mib))$/
const ENUM_FIELDS = ['cause', 'code', 'phase']
const ENUM_VALUES = new Set<unknown>(
  [EndCause, RefusalCode, JobPhase, LeasePhase].flatMap((enumObject) => Object.values(enumObject))
)
const MESSAGE_FIELDS = ['reason', 'detail', 'message', 'problem', 'error']

/** Job and peer IDs are replaced with sequential numbers. This node is peer 0. */
export async function recentEvents(file: string): Promise<Array<Record<string, unknown>>> {
  const rotated = await lastLines(`${file}.1`, Infinity, TAIL_BYTES)
  const current = await lastLines(file, Infinity, TAIL_BYTES)
  const events = [...rotated, ...current]
    .map((line) => tryParseJsonObject(line) ?? {})
    .filter(
      ({ event, code }) =>
        EVENT_NAME.test(stringOrEmpty(event)) && (code !== undefined || !ROUTINE_EVENTS.test(stringOrEmpty(event)))
    )
    .slice(-MAX_EVENTS)
  const jobs = new Map<unknown, number>()
  const peers = new Map([[events.at(-1)?.['node'], 0]])
  return events.map(({ t, event, job, peer, ...fields }) => {
    const causes = causesIn(MESSAGE_FIELDS.map((name) => stringOrEmpty(fields[name])).join('\n'))
    return {
      time: new Date(Number(t)).toJSON(),
      event,
      ...(job === undefined ? {} : { job: pseudonymOf(job, jobs) }),
      ...(peer === undefined ? {} : { peer: pseudonymOf(peer, peers) }),
      ...Object.fromEntries(Object.entries(fields).filter(isAllowed)),
      ...(causes.length === 0 ? {} : { causes })
    }
  })
}

function isAllowed([name, value]: [string, unknown]): boolean {
  return typeof value === 'number' ? NUMBER_FIELD.test(name) : ENUM_FIELDS.includes(name) && ENUM_VALUES.has(value)
}

function pseudonymOf(id: unknown, numbers: Map<unknown, number>): number {
  if (!numbers.has(id)) numbers.set(id, numbers.size)
  return numbers.get(id) ?? 0
}
