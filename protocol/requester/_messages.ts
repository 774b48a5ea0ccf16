/** Messages that a requester receives, and what leads to them, for tests. */
import {
  EndCause,
  type Finish,
  type LeaseEnd,
  type Members,
  type Outcome,
  type Refusal,
  type RefusalCode,
  type Result,
  type Signed,
  type UnitTime,
  type UsageReceipt
} from '../messages/messages.ts'
import { JOB, type Script, signed } from './_script.ts'

/** A final refusal of an offer, with the given changes. */
export const refusal = (code: RefusalCode, over: Partial<Refusal> = {}): Refusal => ({
  type: 'refusal',
  job: JOB,
  attempt: 1,
  of: 'jobOffer',
  code,
  field: '',
  asked: '',
  have: '',
  retryAfterMs: 0,
  final: true,
  ...over
})
export const outcome = (cause: EndCause = EndCause.succeeded, peer = ''): Outcome => ({
  cause,
  exitCode: 0,
  signal: '',
  peer,
  detail: '',
  lastLines: []
})
export const finish = (script: Script, cause?: EndCause, peer?: string): Finish => ({
  type: 'finish',
  job: JOB,
  attempt: script.job().attempt,
  outcome: outcome(cause, peer)
})
export const blob = { sha256: 'b'.repeat(64), sizeBytes: 3 }
export const result = (script: Script, cause?: EndCause): Result => ({
  type: 'result',
  job: JOB,
  attempt: script.job().attempt,
  outcome: outcome(cause),
  outputs: [{ peer: 'p1', name: 'p1', blob }],
  log: blob,
  holders: [leadOf(script)]
})
export const leadOf = (script: Script) => script.job().gangs[script.job().attempt]?.driver ?? ''
export const peersOf = (script: Script) =>
  script.job().gangs[script.job().attempt]?.members.map((member) => member.peer) ?? []

/** All members but the lead. */
export const others = (script: Script): string[] => peersOf(script).filter((peer) => peer !== leadOf(script))

/** The lead's list with these members lost. */
export const members = (script: Script, ...lost: string[]): Members => ({
  type: 'members',
  job: JOB,
  attempt: script.job().attempt,
  number: lost.length,
  lost: lost.map((peer) => ({ peer, cause: EndCause.providerLost, detail: 'silent for 10 s' }))
})

/** The lead falls silent and is lost, while these other members are heard. */
export function loseLead(script: Script, heard: string[]): Script {
  for (let beat = 0; beat < 7 && script.job().state === 'running'; beat++) {
    const { attempt } = script.job()
    for (const peer of heard) script.receive(peer, { type: 'heartbeat', job: JOB, attempt, epoch: 7, count: beat })
    script.pass(2_000)
  }
  return script
}

export function leaseEnd(
  script: Script,
  from: string,
  over: Partial<LeaseEnd> = {},
  receipt?: Partial<UsageReceipt>
): LeaseEnd {
  const { attempt } = script.job()
  const body: UsageReceipt = {
    type: 'usageReceipt',
    job: JOB,
    attempt,
    epoch: 7,
    provider: from,
    requester: 'me',
    units: ['cpu:0'],
    startedAt: 0,
    endedAt: 10_000,
    unitMs: 10_000,
    signedUnitMs: 0,
    priceMicroPerGpuHour: 0,
    amountMicro: 0,
    cause: EndCause.succeeded,
    ...receipt
  }
  return {
    type: 'leaseEnd',
    job: JOB,
    attempt,
    epoch: 7,
    cause: EndCause.succeeded,
    detail: '',
    output: undefined,
    receipt: receipt === undefined ? undefined : signed(from, body),
    ...over
  }
}

/** The unit time of a one-unit lease that ran for `ms` from its Commit on. */
export function unitTimeOf(script: Script, from: string, ms: number): Signed<UnitTime> {
  const { attempt, gangs } = script.job()
  const { committedAt = 0, leased = {} } = gangs[attempt] ?? {}
  const interval = { sinceAt: committedAt, untilAt: committedAt + ms }
  return signed(from, { type: 'unitTime', units: ['cpu:0'], commit: leased[from] ?? '', ...interval })
}
