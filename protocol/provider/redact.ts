/** Removes a job's name, command and log lines from the provider's table. */
import type { LeaseKey } from '../effects.ts'
import type { Commit, JobId, Outcome, PeerId, Result } from '../messages/messages.ts'
import type { Gang, LeaseRow, ProviderTable } from './state.ts'

/** Requesters choose job ids, so an id alone says nothing about ownership. */
export interface RequestedJob {
  job: JobId
  requester: PeerId
}

/** Keeps a redacted row, so that its receipt is still delivered and a repeated Award starts nothing. */
export function applyErased(table: ProviderTable, lease: LeaseKey, requester: PeerId): ProviderTable {
  const others = <T extends RequestedJob>(all: Record<LeaseKey, T>): Record<LeaseKey, T> =>
    Object.fromEntries(Object.entries(all).filter(([key, one]) => key !== lease || one.requester !== requester))
  const rest = { ...table, gangs: others(table.gangs), copies: others(table.copies) }
  const row = table.leases[lease]
  if (row?.requester !== requester) return rest
  return { ...rest, leases: { ...table.leases, [lease]: withoutText(row) } }
}

/**
 * Redacts other requesters' jobs for a backup. Unlike erasure, it keeps gangs and result copies, because their
 * requesters may still be waiting for the outcome.
 */
export function withoutHostedText(table: ProviderTable, self: PeerId): ProviderTable {
  const hosted = <T extends RequestedJob>(all: Record<LeaseKey, T>, redact: (one: T) => T): Record<LeaseKey, T> =>
    Object.fromEntries(Object.entries(all).map(([key, one]) => [key, one.requester === self ? one : redact(one)]))
  return {
    ...table,
    leases: hosted(table.leases, withoutText),
    gangs: hosted(table.gangs, redactGang),
    copies: hosted(table.copies, (copy) => ({ ...copy, result: redactResult(copy.result) }))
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

function redactOutcome<T extends { outcome: Outcome }>(one: T): T {
  return { ...one, outcome: { ...one.outcome, detail: '', lastLines: [] } }
}

function redactCommit({ image: _, amendment: _amendment, ...commit }: Commit): Commit {
  return { ...commit, name: '', command: [], data: [] }
}

function withoutText({ exited: _exited, ...row }: LeaseRow): LeaseRow {
  const {
    family: _family,
    index: _index,
    extraIndexes: _extra,
    image: _image,
    packageSketch: _packages,
    ...needs
  } = row.needs
  // `copied` keeps a late Result from bringing the log back.
  const erased: LeaseRow = { ...row, name: '', needs, copied: true, erased: true }
  if (row.commit) erased.commit = redactCommit(row.commit)
  if (row.refusal) erased.refusal = { ...row.refusal, asked: '', have: '' }
  if (row.ending) erased.ending = { ...row.ending, detail: '' }
  if (row.end) erased.end = { ...row.end, detail: '', ...(row.end.lost ? { lost: 'deleted' } : {}) }
  return erased
}
