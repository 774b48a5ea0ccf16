/**
 * The one list of findings about a program that exited with 0: what is missing from its result, and what is wrong with
 * it. The node decides here which of them fail the job. Workloads and interfaces only read that.
 */
import { EndCause } from '../../protocol/messages/end.ts'
import { endKey, gangOf, type Job } from '../../protocol/requester/job.ts'
import { SEPARATE_GROUPS } from '../core/text/end-cause.ts'
import { shellWord } from '../core/text/shell-word.ts'
import { unsharedText } from '../core/text/unshared.ts'
import type { JobRecord } from '../files/transfer/job-files.ts'
import { hasSeparateGroups } from './connected.ts'
import type { JobResult, JobView } from './job.ts'

export type Hazard = NonNullable<JobView['hazards']>[number]
export type HazardKind = NonNullable<Hazard['kind']>

export interface Acceptance {
  acceptsLoss?: boolean | undefined
  strict?: boolean | undefined
}

/** How a user accepts each kind, on the command line and as a field. */
export const ACCEPTED_BY = {
  missing: { flag: '--accept-loss', field: 'acceptLoss: true' },
  wrong: { flag: '--no-strict', field: 'strict: false' }
} satisfies Record<HazardKind, object>

const MAX_PATH_CHARS = 200

/** Providers choose the names. */
const printable = (path: string): string => path.slice(0, MAX_PATH_CHARS).replaceAll(/\p{C}/gu, '?')

/** Marks the findings that fail their job. One without a kind is only a warning. */
export function judge(findings: readonly Hazard[], { acceptsLoss, strict }: Acceptance = {}): Hazard[] {
  const fails = { missing: acceptsLoss !== true, wrong: strict === true }
  return findings.map((each) => (each.kind !== undefined && fails[each.kind] ? { ...each, fails: true } : each))
}

/** Why a job or workload that has succeeded counts as failed. */
export function failingHazards(job: Pick<JobView, 'hazards'> | undefined): Hazard[] {
  return job?.hazards?.filter(({ fails }) => fails === true) ?? []
}

/** The same as one sentence for those who set fields, or '' if nothing fails the job. */
export function verdictText(job: Pick<JobView, 'hazards'> | undefined): string {
  const failing = failingHazards(job)
  const fields = new Set(failing.flatMap(({ kind }) => (kind === undefined ? [] : `\`${ACCEPTED_BY[kind].field}\``)))
  const text = failing.map(({ kind, warning }) => (kind === 'missing' ? `incomplete result: ${warning}` : warning))
  return text.join('; ') + (fields.size === 0 ? '' : `. To accept that, set ${[...fields].join(' and ')}`)
}

export function acceptedWarnings(work: Pick<JobView, 'hazards'>): string[] {
  return work.hazards?.flatMap(({ fails, warning }) => (fails === true ? [] : warning)) ?? []
}

/** The findings that a job's view has. */
export function hazardsOf(job: Job, record: JobRecord | undefined): JobView['hazards'] {
  const hazards: Hazard[] = []
  for (const path of record?.appendedTo?.map(printable) ?? []) {
    const warning = path.endsWith('/')
      ? `rows may repeat in ${path}, where Ray Data has appended to the files of an earlier attempt. Pass mode="overwrite" to its write call`
      : `rows may repeat in ${path}: several providers appended to their copies of it after a restart. Give each its own file`
    hazards.push({ code: 'repeated-rows', kind: 'wrong', path, warning })
  }
  for (const { path: reported, isHarmless } of record?.torn ?? []) {
    const path = printable(reported)
    const warning = `${path} may be incomplete: it was restored while it was being written, and was not written again`
    const advice = '. Delete it and run again. To avoid this, write to a temporary name and then rename the file'
    hazards.push({ code: 'torn-file', path, warning, ...(!isHarmless && { kind: 'wrong', warning: warning + advice }) })
  }
  const ends = gangOf(job)?.members.map(({ peer }) => job.ends[endKey(job.attempt, peer)]?.end) ?? []
  // A program that failed or was stopped may not have come so far.
  const hasSucceeded = job.outcome?.cause === EndCause.succeeded
  // A training with `--sync` has met all its members itself, also those that it has lost since.
  if (hasSucceeded && gangOf(job)?.sync?.started !== true && hasSeparateGroups(ends))
    hazards.push({ code: 'never-connected', kind: 'wrong', warning: SEPARATE_GROUPS })
  if (hasSucceeded && job.result?.sync?.savedBy) {
    const warning = 'rank 0 was lost, and with it the files that it saves. Swarm has saved only the final weights'
    hazards.push({ code: 'lost-rank-0', kind: 'missing', warning })
  } else if (hasSucceeded && (job.result?.sync?.lost.length ?? 0) > 0) {
    const warning = 'a provider was lost, and the training has skipped its share of the data'
    hazards.push({ code: 'skipped-data', kind: 'missing', warning })
  }
  const { unshared } = record ?? {}
  // The advice on a failure explains a missing file itself.
  const isExplained = unshared?.missingFile !== undefined && job.outcome?.cause === EndCause.failed
  if (unshared !== undefined && !isExplained)
    hazards.push({ code: 'unshared', kind: 'wrong', warning: unsharedText(unshared) })
  return hazards.length === 0 ? undefined : judge(hazards, record)
}

export function missingFiles(rows: ReadonlyArray<{ name: string; missing: boolean; reason: string }>): Hazard[] {
  return rows
    .filter(({ missing, reason }) => missing || reason !== '')
    .map(({ name, reason }) => ({ code: 'missing-files', kind: 'missing', warning: `${name}: ${reason}` }))
}

/** Adds the files that this copy of the result lacks to the findings of the job's view. */
export function withVerdict(result: JobResult, acceptance?: Acceptance): JobResult {
  const { job, providers, upload } = result
  const hazards = [...judge(missingFiles(providers), acceptance), ...(result.hazards ?? [])]
  // No flag accepts this, since nothing is lost.
  if (upload?.problem !== undefined) {
    const warning = `not uploaded: ${upload.problem}. The local files are kept; upload them with: swarm job result ${job} --output ${shellWord(upload.url)}`
    hazards.push({ code: 'not-uploaded', warning, fails: true })
  }
  return hazards.length === 0 ? result : { ...result, hazards }
}
