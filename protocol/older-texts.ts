/**
 * Derives fields from the sentences of peers and journals up to 0.6.0. No other file may parse a `detail` or an
 * `example`. Those nodes parse the same sentences, so today's must keep matching these patterns.
 */
import { EndCause, type Outcome, type Reason, ReasonCode } from './messages/messages.ts'
import type { RefusalExample, MismatchFields } from './fit/mismatch.ts'

const STRICT = /^the job is strict, and differs from its project: /
const SETUP = /^the setup script failed: /

/** The first match counts. */
const PATTERNS: ReadonlyArray<[ReasonCode, RegExp, EndCause?]> = [
  [ReasonCode.strict, STRICT],
  [ReasonCode.setupScript, SETUP],
  [ReasonCode.condaUnsolved, /the conda environment cannot be installed: /],
  [ReasonCode.mount, /^(volume|a shared directory)/, EndCause.environmentFailed],
  [ReasonCode.apt, /^packages /, EndCause.environmentFailed],
  [ReasonCode.image, /\bthe image\b|^(this host cannot unpack )?layers\//, EndCause.environmentFailed],
  [ReasonCode.packages, /cannot be installed|conflict|unsatisfiable|requirements/, EndCause.environmentFailed],
  [ReasonCode.logLimit, /grew beyond/, EndCause.failed],
  [ReasonCode.noTunnel, /^udp between /],
  [ReasonCode.silent, /^silent for /],
  [ReasonCode.leadSilent, /^the lead: silent for /],
  [ReasonCode.leadLost, /^the lead: /],
  [ReasonCode.replaced, /^another provider is to take its place$/],
  [ReasonCode.advanceUsedUp, /the advance is used up/, EndCause.unpaid],
  [ReasonCode.maxCost, /^too little is left of the job's --max-cost/, EndCause.unpaid],
  [ReasonCode.monthlyLimit, /^(too little is left|the rest) of the monthly limit/, EndCause.unpaid],
  [ReasonCode.allowance, /^too little is left of the provider's allowance/, EndCause.unpaid],
  [ReasonCode.tooFewBids, /\d asked/, EndCause.noProvider],
  [ReasonCode.planOnly, /^(dry run:|the plan was )/]
]

/** The code of an outcome, a loss or a lease's end. A stated code wins over the text, even an unknown one. */
export function reasonCodeOf(end: (Reason & { cause: string }) | undefined): string | undefined {
  if (end === undefined || end.reasonCode !== undefined) return end?.reasonCode
  return PATTERNS.find(([, pattern, cause = end.cause]) => cause === end.cause && pattern.test(end.detail))?.[0]
}

export function withReasonCode<T extends (Reason & { cause: string }) | undefined>(end: T): T {
  const reasonCode = reasonCodeOf(end)
  return reasonCode === undefined ? end : { ...end, reasonCode }
}

/** Whether a failure concerns a CUDA build of torch, such as `torch==2.13.0+cu126`. No field names the package. */
export function namesTorchBuild(detail: string): boolean {
  return /\btorch(vision|audio)?(==| )[\d.]+\+cu\d/.test(detail)
}

/** Whether a provider's driver cannot compile the kernels in a job's lock. 0.7.0 reports that as `environment`. */
export function lacksPtxDriver({ reasonCode, detail }: Reason): boolean {
  return (
    reasonCode === ReasonCode.ptxDriver || /needs driver \d+ to compile its kernels; this provider has/.test(detail)
  )
}

/** How a strict job differs from its project. Empty for any other outcome. */
export function differencesIn(detail: string): string[] {
  return STRICT.test(detail) ? detail.replace(STRICT, '').split('; ') : []
}

/** How the setup script ended. */
export function setupSummary({ detail }: Outcome): string {
  return detail.replace(SETUP, '')
}

export function restrictionOf({ restriction, detail }: Outcome): string | undefined {
  return restriction ?? /; ((?:the job is restricted|providers that you have banned) .*)$/.exec(detail)?.[1]
}

/** The fields of a refusal. All are empty if it has none. */
export function mismatchIn({ mismatch, example }: RefusalExample): MismatchFields {
  if (mismatch !== undefined) return mismatch
  const [, field = '', asked = '', have = ''] = /^([\w.]+): (?:asked (.*?), )?have (.*)$/s.exec(example) ?? []
  return { field, asked, have }
}

/** Whether the end of its study stopped a trial. */
export function endedWithStudy({ reasonCode, reason }: { reasonCode?: string; reason: string }): boolean {
  return reasonCode === undefined ? reason.startsWith('the study ended') : reasonCode === 'study-ended'
}
