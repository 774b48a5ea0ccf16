/**
 * Derives the fields that earlier releases stored only as sentences. No other file may parse a `detail` or an `example`.
 * Each function leaves a value that already has its fields as it is.
 */
import type { MismatchCount } from '../../../protocol/fit/advert.ts'
import type { RefusalExample } from '../../../protocol/fit/mismatch.ts'
import { FIELD_LABELS, mismatchText } from '../../../protocol/fit/nvidia.ts'
import type { Funnel } from '../../../protocol/market/funnel.ts'
import {
  type Diagnosis,
  EndCause,
  type Reason,
  ReasonCode,
  type RefusalCode
} from '../../../protocol/messages/messages.ts'

/** An outcome, a loss or a lease's end. */
type End = Reason & { cause: string }

const STRICT = /^the job is strict, and differs from its project: /
const SETUP = /^the setup script failed: /
const PTX_DRIVER = /needs driver \d+ to compile its kernels; this provider has/
const TORCH_BUILD = /\btorch(vision|audio)?(==| )[\d.]+\+cu\d/
const RESTRICTION = /; ((?:the job is restricted|providers that you have banned) .*)$/
const EXAMPLE = /^([\w.]+): (?:asked (.*?), )?have (.*)$/s

/** The sentences of releases up to 0.6.0, which stored no codes. The first match counts. */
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

/** A stated code wins over the text, except that 0.7.0 reported `ptx-driver` as `environment`. */
export function reasonCodeOf({ cause, detail, reasonCode }: End): string | undefined {
  if (reasonCode === ReasonCode.environment && PTX_DRIVER.test(detail)) return ReasonCode.ptxDriver
  return reasonCode ?? PATTERNS.find(([, pattern, only = cause]) => only === cause && pattern.test(detail))?.[0]
}

/** Adds the code and the diagnosis, and to an outcome its restriction. */
export function currentReason<T extends End>(end: T): T {
  const reasonCode = reasonCodeOf(end)
  const diagnosis = diagnosisIn(end.detail)
  const restriction = end.cause === EndCause.noProvider ? RESTRICTION.exec(end.detail)?.[1] : undefined
  return {
    ...(diagnosis && { diagnosis }),
    ...(restriction !== undefined && { restriction }),
    ...end,
    ...(reasonCode !== undefined && { reasonCode })
  }
}

function diagnosisIn(detail: string): Diagnosis | undefined {
  if (STRICT.test(detail)) return { differences: detail.replace(STRICT, '').split('; ') }
  if (SETUP.test(detail)) return { setupSummary: detail.replace(SETUP, '') }
  return TORCH_BUILD.test(detail) ? { isTorchBuild: true } : undefined
}

/** Adds the fields of a refusal. The example of a labeled field is shown as it is, so it gets today's wording. */
export function currentExample<T extends RefusalExample>(refusal: T): T {
  const [, field, asked = '', have = ''] = EXAMPLE.exec(refusal.example) ?? []
  if (refusal.mismatch !== undefined || field === undefined) return refusal
  const mismatch = { field, asked, have }
  return { ...refusal, mismatch, ...(Object.hasOwn(FIELD_LABELS, field) && { example: mismatchText(mismatch) }) }
}

export function currentFunnel(funnel: Funnel): Funnel {
  const unfit: MismatchCount[] = funnel.unfit.map(currentExample)
  if (funnel.examples === undefined || funnel.mismatches !== undefined) return { ...funnel, unfit }
  const examples: Funnel['examples'] = {}
  const mismatches: Funnel['mismatches'] = {}
  for (const [code, text] of Object.entries(funnel.examples) as Array<[RefusalCode, string]>) {
    const { example, mismatch } = currentExample<RefusalExample>({ example: text })
    examples[code] = example
    if (mismatch !== undefined) mismatches[code] = mismatch
  }
  return { ...funnel, unfit, examples, mismatches }
}
