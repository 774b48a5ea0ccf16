/** Logs messages with their job's trace ID and the fields that the invariant checker reads. */
import type { Message, Signed } from '../../../protocol/messages/messages.ts'
import type { EventLog } from '../../core/events/events.ts'
import { RecentMap } from '../../core/recent-map.ts'

const REMEMBERED_JOBS = 1024

/** Remembers the trace id of each job, so that all events about it carry the same one. */
export class Traces {
  #byJob = new RecentMap<string, string>(REMEMBERED_JOBS)

  learn(job: string | undefined, trace: string | undefined): void {
    if (job !== undefined && trace !== undefined && trace !== '') this.#byJob.set(job, trace)
  }

  of(job: string | undefined): string | undefined {
    return job === undefined ? undefined : this.#byJob.get(job)
  }
}

/** A message's job, attempt, epoch and trace ID, where present. A receipt signature takes them from its receipt. */
export function fieldsOf(body: Message): { job?: string; attempt?: number; epoch?: number; trace?: string } {
  const source = body.type === 'receiptSignature' ? body.receipt.body : body
  const fields: { job?: string; attempt?: number; epoch?: number; trace?: string } = {}
  if ('job' in source) fields.job = source.job
  if ('attempt' in source) fields.attempt = source.attempt
  if ('epoch' in source) fields.epoch = source.epoch
  if ('trace' in source) fields.trace = source.trace
  return fields
}

/** The peer addresses that a message carries, including those in nested messages. */
export function addressesIn(message: Signed<Message>): Array<{ peer: string; addrs: string[] }> {
  const { body } = message
  if (body.type === 'commit')
    return [
      ...body.members.map(({ grant }) => ({ peer: grant.from, addrs: grant.body.addrs })),
      ...body.data.flatMap(({ keptBy }) => keptBy ?? [])
    ]
  return 'addrs' in body && body.addrs.length > 0 ? [{ peer: message.from, addrs: body.addrs }] : []
}

/** Logs a message. Heartbeats are skipped: two per second from each member would flood the log. */
export function logMessage(
  events: EventLog,
  traces: Traces,
  event: 'message:sent' | 'message:received',
  body: Message,
  fields: Record<string, unknown>
): void {
  const { trace: messageTrace, ...jobFields } = fieldsOf(body)
  traces.learn(jobFields.job, messageTrace)
  if (body.type === 'heartbeat') return
  const trace = traces.of(jobFields.job)
  const refusalFields = body.type === 'refusal' ? { of: body.of, code: body.code, field: body.field } : {}
  events.emit({
    event,
    type: body.type,
    ...jobFields,
    ...refusalFields,
    ...fields,
    ...(trace === undefined ? {} : { trace })
  })
}
