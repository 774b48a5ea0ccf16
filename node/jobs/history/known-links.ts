/** Remembers the bandwidth and round-trip time that the members of this node's jobs have reported. */
import * as z from 'zod'
import { linkKey, type PastLinks } from '../../../protocol/market/links.ts'
import { replaceFileSync } from '../../core/disk/replace-file.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { RecentMap } from '../../core/recent-map.ts'
import { readState } from '../../core/state/state-files.ts'

const MAX_LINKS = 4096
const TTL_MS = 7 * 24 * 3_600_000
const SAVE_AFTER_MS = 5_000

const LinkSchema = z.object({
  at: z.number(),
  kind: z.string(),
  rttMs: z.number().min(0),
  mbps: z.number().min(0).optional()
})
const SavedLinksSchema = z.array(z.tuple([z.string(), LinkSchema])).catch([])

export class KnownLinks {
  readonly #file: string
  readonly #links = new RecentMap<string, z.infer<typeof LinkSchema>>(MAX_LINKS)
  #timer: NodeJS.Timeout | undefined

  constructor(file: string) {
    this.#file = file
    for (const [key, entry] of SavedLinksSchema.parse(readState(file, 'links.json'))) this.#links.set(key, entry)
  }

  all(nowAt: number): PastLinks {
    return Object.fromEntries([...this.#links].filter(([, { at }]) => nowAt - at < TTL_MS))
  }

  onEvent({ event, t: at, peer = '', other, kind, rttMs, receiveMbps }: LogEvent): void {
    if (event !== 'network:path') return
    const entry = LinkSchema.safeParse({ at, kind, rttMs, mbps: receiveMbps }).data
    if (entry === undefined) return
    const key = linkKey(String(other), peer)
    const previous = this.#links.get(key)
    const isStillValid = previous?.mbps !== undefined && previous.kind === kind && at - previous.at < TTL_MS
    // Keep the earlier measurement, because a short job ends before its bandwidth is measured.
    if (entry.mbps === undefined && isStillValid) return
    this.#links.set(key, entry)
    this.#timer ??= setTimeout(() => this.flush(), SAVE_AFTER_MS).unref()
  }

  flush(): void {
    if (this.#timer === undefined) return
    clearTimeout(this.#timer)
    this.#timer = undefined
    try {
      replaceFileSync(this.#file, JSON.stringify([...this.#links]), { isDurable: false })
    } catch {
      // Losing this cache is harmless: later jobs measure the links again.
    }
  }
}
