/** Parses a job's DNS queries, which have one name each, and builds responses with IPv4 addresses. */
import type { RecordWithTtl } from 'node:dns'
import { decode, encode, type Question, RECURSION_AVAILABLE, RECURSION_DESIRED } from 'dns-packet'

/** DNS response codes: NOERROR, SERVFAIL, NXDOMAIN and REFUSED. */
export const Code = { ok: 0, failed: 2, unknown: 3, refused: 5 } as const
/** One of the values of `Code`. */
export type Code = (typeof Code)[keyof typeof Code]

/** Every resolver accepts messages of this size, and queries are never longer. */
const MAX_BYTES = 512

/** Parses a query with exactly one question of class IN. Returns undefined for anything else. */
export function readQuestion(packet: Buffer): (Question & { id: number }) | undefined {
  if (packet.length > MAX_BYTES) return undefined
  try {
    if (packet.readUInt16BE(4) !== 1) return undefined
    // Zero the other record counts in the header, since decoding those records could keep the node busy.
    const { type, id = 0, questions: [question] = [] } = decode(Buffer.from(packet).fill(0, 6, 12))
    return type === 'query' && question?.class === 'IN' ? { id, ...question } : undefined
  } catch {
    return undefined
  }
}

/**
 * Builds the response from scratch, so that no bytes from an upstream server reach the job. It includes as many
 * addresses as fit, and at least one.
 */
export function encodeDnsResponse(
  { id, ...question }: Question & { id: number },
  code: Code,
  answers: readonly RecordWithTtl[] = []
): Buffer {
  // Each record repeats the name, whose encoding is 2 bytes longer than its text, and has 14 more bytes.
  const nameBytes = question.name.length + 2
  const maxAnswers = Math.floor((MAX_BYTES - 16 - nameBytes) / (nameBytes + 14))
  return encode({
    type: 'response',
    id,
    flags: RECURSION_DESIRED | RECURSION_AVAILABLE | code,
    questions: [question],
    answers: answers
      .slice(0, Math.max(1, maxAnswers))
      .map(({ address, ttl }) => ({ type: 'A', name: question.name, ttl, data: address }))
  })
}
