/** The recent events of a node, with only those fields that cannot tell whose node it is or what it ran. */
import { RefusalCode } from '../../../../protocol/messages/market.ts'
import { EndCause } from '../../../../protocol/messages/messages.ts'
import { LeasePhase } from '../../../../protocol/provider/lease-phases.ts'
import { fieldsIn, textIn } from '../../../core/text/json.ts'
import { JobPhase } from '../../../jobs/job.ts'
import { lastLines } from '../../../lease/runtime/tail.ts'
import { causesIn } from './causes.ts'

const MAX_EVENTS = 300
/** How much of the end of a log is read. */
export const TAIL_BYTES = 512 * 1024

/** The source chooses the name of an event, such as `job:ended`. */
const EVENT_NAME = /^[a-z-]+:[a-z-]+$/
/** There are so many of these that they would crowd out the failure. Refusals, which have a code, stay. */
const ROUTINE = /^(?:message:(?:sent|received)|journal:written)$/
const NUMBER_FIELD = /^(?:attempt|epoch|exitCode|ms|[a-z]+(?:Ms|Bytes|Mib))$/
const WORD_FIELDS = ['cause', 'code', 'phase']
const WORDS = new Set<unknown>([EndCause, RefusalCode, JobPhase, LeasePhase].flatMap((words) => Object.values(words)))
const MESSAGE_FIELDS = ['reason', 'detail', 'message', 'problem', 'error']

/** Jobs and peers get numbers instead of their ids. This node is peer 0. */
export async function recentEvents(file: string): Promise<Array<Record<string, unknown>>> {
  const rotated = await lastLines(`${file}.1`, Infinity, TAIL_BYTES)
  const current = await lastLines(file, Infinity, TAIL_BYTES)
  const events = [...rotated, ...current]
    .map((line) => fieldsIn(line) ?? {})
    .filter(({ event, code }) => EVENT_NAME.test(textIn(event)) && (code !== undefined || !ROUTINE.test(textIn(event))))
    .slice(-MAX_EVENTS)
  const jobs = new Map<unknown, number>()
  const peers = new Map([[events.at(-1)?.['node'], 0]])
  return events.map(({ t, event, job, peer, ...fields }) => {
    const causes = causesIn(MESSAGE_FIELDS.map((name) => textIn(fields[name])).join('\n'))
    return {
      time: new Date(Number(t)).toJSON(),
      event,
      ...(job === undefined ? {} : { job: numberOf(job, jobs) }),
      ...(peer === undefined ? {} : { peer: numberOf(peer, peers) }),
      ...Object.fromEntries(Object.entries(fields).filter(isAllowed)),
      ...(causes.length === 0 ? {} : { causes })
    }
  })
}

function isAllowed([name, value]: [string, unknown]): boolean {
  return typeof value === 'number' ? NUMBER_FIELD.test(name) : WORD_FIELDS.includes(name) && WORDS.has(value)
}

function numberOf(id: unknown, numbers: Map<unknown, number>): number {
  if (!numbers.has(id)) numbers.set(id, numbers.size)
  return numbers.get(id) ?? 0
}
