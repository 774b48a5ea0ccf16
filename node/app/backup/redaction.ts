/** Redacts the names, commands and log lines of other users' jobs, because data in a backup cannot be deleted later. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { initialPeer, type PeerState, withoutVolatile } from '../../../protocol/peer.ts'
import { withoutHostedText } from '../../../protocol/provider/redact.ts'
import { redacted } from '../../core/events/redact.ts'
import { SectionName } from '../../core/store/database.ts'
import { entryOfLine, lineOf } from '../../core/store/dump.ts'
import { checkEntry, decodeEntry, entryHash, FIRST_HASH } from '../../core/store/entry.ts'
import { damagedStore } from '../../core/store/errors.ts'
import { decodeSnapshot, type Snapshot, soleSnapshot } from '../../core/store/snapshot.ts'
import { tryParseJsonObject } from '../../core/text/json.ts'
import { type OldState, replayOld } from '../../jobs/migrations/protocol.ts'
import { hasLedger } from '../../jobs/migrations/reputation.ts'

/** Sections whose keys name only this node's own jobs. */
const OWN_JOB_SECTIONS: readonly string[] = [SectionName.jobs, SectionName.history, SectionName.audit]
const JOB_IDS = /\bj-[0-9a-z]+/g

export class Redaction {
  readonly #self: PeerId
  readonly #dataDir: string
  readonly #ownJobs = new Set<string>()
  readonly #journal: Array<{ seq: number; bytes: Buffer }> = []
  #snapshot: Snapshot<OldState> = { position: { seq: 0, hash: FIRST_HASH }, state: initialPeer() }

  constructor(self: PeerId, dataDir: string) {
    this.#self = self
    this.#dataDir = dataDir
  }

  /**
   * Redacts the parts of a store dump. The journal and all snapshots may hold such text, so they are replaced by a
   * single redacted snapshot.
   */
  async *store(parts: AsyncIterable<string[]>): AsyncGenerator<string[]> {
    for await (const lines of parts) {
      const redactedLines = lines.flatMap((line) => this.#redactLine(line) ?? [])
      if (redactedLines.length > 0) yield redactedLines
    }
    const { position, state } = this.#replay()
    if (position.seq === 0) return
    const provider = { ...state.provider, table: withoutHostedText(state.provider.table, this.#self) }
    // Without a ledger, the migration after a restore builds one from the receipts.
    const standing = hasLedger(this.#snapshot.state) ? state.standing : undefined
    for (const [key, value] of await soleSnapshot({ position, state: { ...state, provider, standing } }))
      yield [lineOf([`!${SectionName.snapshots}!${key}`, value])]
  }

  /**
   * Redacts an event log. Call it after `store`. A job that is not in the store counts as another user's. Incomplete
   * lines are dropped.
   */
  eventLog(text: string): string {
    const lines = text.split('\n').map((line) => {
      const event = tryParseJsonObject(line)
      if (event === undefined) return ''
      const jobs: string[] = typeof event['job'] === 'string' ? [event['job']] : (line.match(JOB_IDS) ?? [])
      return `${jobs.every((job) => this.#ownJobs.has(job)) ? line : JSON.stringify(redacted(event))}\n`
    })
    return lines.join('')
  }

  /**
   * Returns the line to write to the backup, or undefined to omit it. Keys arrive sorted, so the newest snapshot comes
   * last.
   */
  #redactLine(line: string): string | undefined {
    const [key, bytes] = entryOfLine(line)
    const [, section = '', name = ''] = key.split('!')
    if (OWN_JOB_SECTIONS.includes(section)) for (const job of name.match(JOB_IDS) ?? []) this.#ownJobs.add(job)
    switch (section) {
      case SectionName.journal:
        this.#journal.push({ seq: Number(name), bytes })
        return undefined
      case SectionName.snapshots:
        this.#snapshot = decodeSnapshot<OldState>(bytes) ?? this.#snapshot
        return undefined
      case SectionName.hosted: {
        const hosted = tryParseJsonObject(bytes)
        if (hosted?.['name'] === undefined || hosted['requester'] === this.#self) return line
        return lineOf([key, Buffer.from(JSON.stringify({ ...hosted, name: '' }))])
      }
      default:
        return line
    }
  }

  /**
   * Replays the journal onto the snapshot, with the same rule as node startup: only the last entry may be incomplete.
   * A stopped node's store may not be migrated yet, and a backup leaves it so.
   */
  #replay(): Snapshot<PeerState> {
    let { position } = this.#snapshot
    const records: unknown[] = []
    for (const { seq, bytes } of this.#journal) {
      if (seq <= position.seq) continue
      const fault = seq === position.seq + 1 ? checkEntry(seq, bytes, position.hash) : 'gap'
      if (fault === 'checksum' && seq === this.#journal.at(-1)?.seq) break
      if (fault !== undefined)
        throw damagedStore(this.#dataDir, `journal entry ${seq}: ${fault}; no backup was written`)
      records.push(...decodeEntry(bytes))
      position = { seq, hash: entryHash(bytes) }
    }
    return { position, state: withoutVolatile(replayOld(this.#snapshot.state, records)) }
  }
}
