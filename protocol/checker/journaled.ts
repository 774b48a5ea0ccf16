/** Checks that messages agree with the journal. */
import { leaseOf, type RecordType, recordsOf, type Report, type Rule, valueAt } from './rule.ts'

/** The record that must be in the journal before a message of this type is sent. */
export const JOURNALED: Readonly<Record<string, readonly RecordType[]>> = Object.freeze({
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
const PROMISED: ReadonlySet<RecordType> = new Set(Object.values(JOURNALED).flat())

/** Messages whose epoch must match that of the record. */
const WITH_EPOCH = new Set(['leaseGrant', 'lease', 'leaseEnd', 'exited'])

/** I4: what a message promises is in the journal before it is sent. */
export function createJournaledRule(report: Report): Rule {
  const journals = new Map<string, Set<string>>()
  return {
    see({ line, at }) {
      const journal = valueAt(journals, line.node, () => new Set())
      for (const record of recordsOf(line)) {
        if (!PROMISED.has(record.type)) continue
        journal.add(promise(record.type, leaseOf(record)))
        journal.add(promise(record.type, leaseOf(record), record.epoch))
      }
      if (line.event !== 'message:sent') return
      const type = String(line['type'])
      const wanted = JOURNALED[type]
      if (wanted === undefined) return
      const epoch = WITH_EPOCH.has(type) ? line.epoch : undefined
      if (wanted.some((name) => journal.has(promise(name, leaseOf(line), epoch)))) return
      const under = epoch === undefined ? '' : ` under epoch ${epoch}`
      report(
        'I4',
        `${line.node} sent ${type} of ${leaseOf(line)}${under} without ${wanted.join(' or ')} in its journal`,
        at
      )
    }
  }
}

/** Records of an expiry, which any input may trigger without being their cause. */
const EXPIRY_RECORDS: ReadonlySet<RecordType> = new Set<RecordType>(['provider/holdOver'])

/**
 * I9: a message that caused a journal write causes no other one if it is received again. This needs `input` in
 * `journal:written`, the id of the message. A copy that arrives too early has no effect, so a later copy may count. A
 * crash may lose what the first copy caused, so each run of a node is checked separately.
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
      const written = valueAt(nodes, line.node, () => new Map())
      const first = written.get(input)
      if (first === undefined) written.set(input, at)
      else
        report('I9', `${line.node} wrote ${types.join(', ')} for message ${input}, which had written before`, first, at)
    }
  }
}

function promise(type: string, lease: string, epoch?: number): string {
  return `${type} ${lease}${epoch === undefined ? '' : `@${epoch}`}`
}
