/** Removes a job's name, command and log lines from the provider's table. */
import type { LeaseKey } from '../effects.ts'
import type { Commit, JobId, Outcome, PeerId, Reason, Result } from '../messages/messages.ts'
import type { Gang, LeaseRow, ProviderTable } from './state.ts'

/** Identifies a job. Requesters choose job ids, so an id alone says nothing about ownership. */
export interface RequestedJob {
  job: JobId
  requester: PeerId
}

/**
 * Erases one lease's data. Keeps a redacted row, so that its receipt is still delivered and a repeated Award starts
 * nothing.
 */
export function applyErased(table: ProviderTable, lease: LeaseKey, requester: PeerId): ProviderTable {
  const withoutLease = <T extends RequestedJob>(records: Record<LeaseKey, T>): Record<LeaseKey, T> =>
    Object.fromEntries(Object.entries(records).filter(([key, entry]) => key !== lease || entry.requester !== requester))
  const rest = { ...table, gangs: withoutLease(table.gangs), copies: withoutLease(table.copies) }
  const row = table.leases[lease]
  if (row?.requester !== requester) return rest
  return { ...rest, leases: { ...table.leases, [lease]: redactRow(row) } }
}

/**
 * Redacts other requesters' jobs for a backup. Unlike erasure, it keeps gangs and result copies, because their
 * requesters may still be waiting for the outcome.
 */
export function withoutHostedText(table: ProviderTable, self: PeerId): ProviderTable {
  const redactHosted = <T extends RequestedJob>(
    records: Record<LeaseKey, T>,
    redact: (entry: T) => T
  ): Record<LeaseKey, T> =>
    Object.fromEntries(
      Object.entries(records).map(([key, entry]) => [key, entry.requester === self ? entry : redact(entry)])
    )
  return {
    ...table,
    leases: redactHosted(table.leases, redactRow),
    gangs: redactHosted(table.gangs, redactGang),
    copies: redactHosted(table.copies, (copy) => ({ ...copy, result: redactResult(copy.result) }))
  }
}

function redactGang({ lastReport: _, sync: _sync, scalars: _scalars, ...gang }: Gang): Gang {
  const { outcome, exits, held, lost, result } = gang
  return {
    ...gang,
    commit: redactCommit(gang.commit),
    ends: Object.fromEntries(Object.entries(gang.ends).map(([peer, { detail: _detail, ...end }]) => [peer, end])),
    ...(outcome && redactOutcome({ outcome })),
    ...(exits && { exits: exits.map(redactOutcome) }),
    ...(held && { held: redactOutcome(held) }),
    ...(lost && { lost: lost.map((loss) => ({ ...loss, detail: '' })) }),
    ...(result && { result: redactResult(result) })
  }
}

function redactResult({ lastReport: _, sync: _sync, scalars: _scalars, ...result }: Result): Result {
  return redactOutcome(result)
}

function redactOutcome<T extends { outcome: Outcome }>(entry: T): T {
  return { ...entry, outcome: { ...redactReason(entry.outcome), lastLines: [] } }
}

function redactReason<T extends Reason>({ diagnosis: _, ...reason }: T): Omit<T, 'diagnosis'> {
  return { ...reason, detail: '' }
}

function redactCommit({ image: _, amendment: _amendment, ...commit }: Commit): Commit {
  return { ...commit, name: '', command: [], data: [] }
}

function redactRow({ exited: _exited, ...row }: LeaseRow): LeaseRow {
  const {
    family: _family,
    index: _index,
    extraIndexes: _extra,
    image: _image,
    packageSketch: _packages,
    ...needs
  } = row.needs
  // `copied` means that a backup of the result was already stored and removed. Setting it prevents a late Result from
  // restoring the log.
  const erased: LeaseRow = { ...row, name: '', needs, copied: true, erased: true }
  if (row.commit) erased.commit = redactCommit(row.commit)
  if (row.refusal) erased.refusal = { ...row.refusal, asked: '', have: '' }
  if (row.ending) erased.ending = redactReason(row.ending)
  if (row.end) {
    const { observed: _observed, ...end } = row.end
    erased.end = { ...redactReason(end), ...(end.lost ? { lost: 'deleted' } : {}) }
  }
  return erased
}
