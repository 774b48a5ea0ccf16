/** Checks that messages agree with the journal. */
import { leaseOf, type RecordType, recordsOf, type Report, type Rule, getOrCreate } from './rule.ts'

/** The record that must be in the journal before a message of this type is sent. */
export const REQUIRED_RECORDS_BY_MESSAGE: Readonly<Record<string, readonly RecordType[]>> = Object.freeze({
  award: ['requester/awarded'],
  leaseGrant: ['provider/holdGranted'],
  commit: ['requester/committed'],
  lease: ['provider/leaseGranted'],
  started: ['provider/gangStarted', 'provider/gangTakenOver'],
  finish: ['provider/gangOutcome'],
  exited: ['provider/rankExited'],
  leaseEnd: ['provider/leaseEnded'],
  result: ['provider/gangResult', 'provider/copyAsked']
})

/** Only these records are tracked. Most others in a long log are lease renewals. */
const TRACKED_RECORDS: ReadonlySet<RecordType> = new Set(Object.values(REQUIRED_RECORDS_BY_MESSAGE).flat())

/** Messages whose epoch must match that of the record. */
const EPOCH_CHECKED_MESSAGES = new Set(['leaseGrant', 'lease', 'leaseEnd', 'exited'])

/** I4: a message is sent only after its record is in the journal. */
export function createJournaledRule(report: Report): Rule {
  const journals = new Map<string, Set<string>>()
  return {
    see({ line, at }) {
      const journal = getOrCreate(journals, line.node, () => new Set())
      for (const record of recordsOf(line)) {
        if (!TRACKED_RECORDS.has(record.type)) continue
        journal.add(recordKey(record.type, leaseOf(record)))
        journal.add(recordKey(record.type, leaseOf(record), record.epoch))
      }
      if (line.event !== 'message:sent') return
      const type = String(line['type'])
      const requiredRecords = REQUIRED_RECORDS_BY_MESSAGE[type]
      if (requiredRecords === undefined) return
      const epoch = EPOCH_CHECKED_MESSAGES.has(type) ? line.epoch : undefined
      if (requiredRecords.some((name) => journal.has(recordKey(name, leaseOf(line), epoch)))) return
      const epochText = epoch === undefined ? '' : ` under epoch ${epoch}`
      report(
        'I4',
        `${line.node} sent ${type} of ${leaseOf(line)}${epochText} without ${requiredRecords.join(' or ')} in its journal`,
        at
      )
    }
  }
}

/** Expiry records. Any input can trigger them without being their cause. */
const EXPIRY_RECORDS: ReadonlySet<RecordType> = new Set<RecordType>(['provider/holdOver'])

/**
 * I9: a duplicate message causes no second journal write. This relies on `input` in `journal:written`, the message ID.
 * A copy that arrives too early has no effect, so a later copy may be the one that writes. A crash can lose the first
 * copy's write, so each run of a node is checked separately.
 */
export function createReplayRule(report: Report): Rule {
  const nodes = new Map<string, Map<string, number>>()
  return {
    see({ line, at }) {
      if (line.event === 'node:restarted') nodes.delete(line.node)
      const input = line['input']
      if (line.event !== 'journal:written' || typeof input !== 'string') return
      const types = recordsOf(line)
        .map((record) => record.type)
        .filter((type) => !EXPIRY_RECORDS.has(type))
      if (types.length === 0) return
      const firstWrites = getOrCreate(nodes, line.node, () => new Map())
      const first = firstWrites.get(input)
      if (first === undefined) firstWrites.set(input, at)
      else
        report('I9', `${line.node} wrote ${types.join(', ')} for message ${input}, which had written before`, first, at)
    }
  }
}

function recordKey(type: string, lease: string, epoch?: number): string {
  return `${type} ${lease}${epoch === undefined ? '' : `@${epoch}`}`
}
