/**
 * The hosts that this node has contacted for jobs, by day. They are stored separately from the hosted jobs, because
 * downloads also happen for programs that never start, and uploads happen after a lease ends. Paths and queries are
 * never stored.
 */
import { type Section, timeKey, storedJson } from '../../core/store/database.ts'
import { entrySlices } from '../../core/store/slices.ts'
import { Queue } from '../../core/queues.ts'
import type { HostUser } from '../../files/web/host-policy.ts'
import type { HostTraffic } from '../../core/usage/web-meter.ts'
import { DAY_MS } from '../../core/text/duration.ts'

const SAVE_DELAY_MS = 2000
const ROWS_PER_SLICE = 500
/** The limit per attempt and day, since redirects can lead to any number of hosts. */
const MAX_HOSTS = 64
const OTHER_HOSTS = 'other hosts'

/** `firstAt` is the time at which the day's first request to this host ended. */
export type ContactedHost = HostUser & HostTraffic & { firstAt: number }

export class ContactedHosts {
  readonly #section: Section
  readonly #now: () => number
  readonly #onFailure: (error: Error) => void
  readonly #unsaved = new Map<string, ContactedHost[]>()
  readonly #writeQueue = new Queue()
  #timer: NodeJS.Timeout | undefined

  constructor(section: Section, now: () => number, onFailure: (error: Error) => void) {
    this.#section = section
    this.#now = now
    this.#onFailure = onFailure
  }

  add({ job, attempt, requester }: HostUser, traffic: HostTraffic): void {
    const firstAt = this.#now()
    const key = `${dayKey(firstAt)}/${job}/${attempt}/${requester}`
    this.#unsaved.set(key, addRow(this.#unsaved.get(key) ?? [], { job, attempt, requester, firstAt, ...traffic }))
    this.#timer ??= setTimeout(() => void this.save(), SAVE_DELAY_MS).unref()
  }

  /** Oldest first. */
  async list(fromAt: number, toAt: number): Promise<ContactedHost[]> {
    await this.save()
    const found: ContactedHost[] = []
    for await (const slice of entrySlices(this.#section, ROWS_PER_SLICE, {
      gte: dayKey(fromAt),
      lt: `${dayKey(toAt)}~`
    }))
      found.push(...slice.flatMap(([, bytes]) => rowsIn(bytes)))
    return found.filter(({ firstAt }) => firstAt >= fromAt && firstAt < toAt).sort((a, b) => a.firstAt - b.firstAt)
  }

  /** Never rejects. */
  async save(): Promise<void> {
    clearTimeout(this.#timer)
    this.#timer = undefined
    const unsaved = [...this.#unsaved]
    this.#unsaved.clear()
    const write = async (): Promise<void> => {
      for (const [key, rows] of unsaved) {
        const all = rows.reduce(addRow, rowsIn(await this.#section.get(key)))
        await this.#section.put(key, Buffer.from(JSON.stringify(all)))
      }
    }
    await this.#writeQueue.run(write).catch(this.#onFailure)
  }
}

function addRow(rows: ContactedHost[], row: ContactedHost): ContactedHost[] {
  const host = rows.length < MAX_HOSTS || rows.some((each) => each.host === row.host) ? row.host : OTHER_HOSTS
  const existing = rows.find((each) => each.host === host)
  if (existing === undefined) return [...rows, { ...row, host }]
  existing.receivedBytes += row.receivedBytes
  existing.sentBytes += row.sentBytes
  return rows
}

function rowsIn(bytes: Uint8Array | undefined): ContactedHost[] {
  return bytes === undefined ? [] : storedJson<ContactedHost[]>(bytes)
}

/** The prefix avoids collisions with hosted jobs, whose keys in the same section start with digits. */
function dayKey(at: number): string {
  return `web/${timeKey(at - (at % DAY_MS))}`
}
