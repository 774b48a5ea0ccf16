/** Applies the rules of datasets outside of a submission: before a workload starts, and to jobs that already run. */
import type { AudienceRule } from '../../../../protocol/job-spec.ts'
import type { JobId } from '../../../../protocol/messages/messages.ts'
import { audienceOf, isInAudience, withPoolProviders } from '../../../../protocol/requester/audience.ts'
import { ANYONE } from '../../../core/text/only.ts'
import { jobInAddress } from '../../../files/data/address.ts'
import type { DatasetUse } from '../../../files/data/dataset-use.ts'
import type { DatasetRules, PlannedJob, Restriction, WiderJob } from '../../dataset-rules.ts'
import { JobPhase, type JobSubmission } from '../../job.ts'
import type { SwarmNode } from '../../node.ts'
import { parseRule, rulesOfDatasets } from '../../people/audience-rules.ts'
import { PeopleError, PeopleErrorCode } from '../../people/errors.ts'
import type { NodeParts } from '../parts.ts'
import type { Lineage } from './lineage.ts'
import { withoutDigest } from '../../../files/data/errors.ts'

export interface DatasetGuardOptions {
  parts: Pick<NodeParts, 'library' | 'files' | 'people' | 'interpreter'>
  node: Pick<SwarmNode, 'jobs' | 'job' | 'stop' | 'findNamed'>
  lineage: Lineage
  rulesOf: (job: Pick<JobSubmission, 'only' | 'datasets' | 'origin'>) => AudienceRule[]
}

/** Binds later attempts to the rules that jobs got after their submission. The protocol forgets them at a restart. */
export function reportDatasetRules(
  { files, interpreter }: Pick<NodeParts, 'files' | 'interpreter'>,
  jobs: readonly JobId[] = Object.keys(interpreter.state.requester.jobs)
): void {
  for (const job of jobs) {
    const rules = rulesOfDatasets(files.get(job)?.datasets ?? [])
    if (rules.length > 0) interpreter.report({ type: 'jobRules', job, rules })
  }
}

export class DatasetGuard implements DatasetRules {
  readonly #options: DatasetGuardOptions

  constructor(options: DatasetGuardOptions) {
    this.#options = options
  }

  settingFor({ only }: PlannedJob): string {
    const { people } = this.#options.parts
    if (only === undefined) return people.only
    people.checkRule(only)
    return ''
  }

  async check({ only, data = [], image, origin }: PlannedJob, archive?: string): Promise<Restriction> {
    const { parts, node, lineage, rulesOf } = this.#options
    const named = parts.library.names()
    const roots = data.flatMap(({ name, path }) => path ?? named.find((set) => set.name === name)?.path ?? [])
    const words = roots.flatMap((root) => jobInAddress(root) ?? [])
    const jobs = await Promise.all(words.map(async (word) => (await node.findNamed(word)) ?? []))
    const carried = {
      origin: { ...origin, jobs: [...(origin?.jobs ?? []), ...jobs.flat()] },
      data: roots.map((root) => ({ root })),
      image: image === undefined ? undefined : { root: withoutDigest(image), name: image }
    }
    const datasets = await lineage.datasetsOf(carried, async () => archive)
    const rules = rulesOf({ only, datasets, origin })
    if (datasets.length > 0) await lineage.trackImage(carried.image)
    const { contacts } = parts.people
    return {
      restrictedBy: rules.map(({ label }) => label),
      audience: audienceOf(contacts, rules),
      inheritedAudience: audienceOf(contacts, rulesOfDatasets(datasets))
    }
  }

  async admit(job: JobId | undefined, paths: readonly string[]): Promise<void> {
    const datasets = await this.#options.lineage.datasetsOf({ origin: { paths: [...paths] } })
    if (job === undefined) {
      const restricted = datasets.find(({ only }) => only !== undefined)
      if (restricted === undefined) return
      throw new PeopleError(
        PeopleErrorCode.badRule,
        `the dataset ${restricted.name} (only ${restricted.only}) restricts ${restricted.via}, and another node would not know that rule, so nothing was sent: leave the file out, or run without --on`
      )
    }
    const broken = datasets.find((use) => !this.#meets(job, use))
    if (broken !== undefined)
      throw new PeopleError(
        PeopleErrorCode.badRule,
        `the dataset ${broken.name} (only ${broken.only}) restricts ${broken.via}, but ${job} allows other providers, so it was not sent: start the job or service with --only ${broken.only}`
      )
    await this.#add(job, datasets, paths)
  }

  async apply(name: string): Promise<WiderJob[]> {
    const { parts, node, lineage } = this.#options
    const set = parts.library.names().find((one) => one.name === name)
    if (set === undefined) return []
    await lineage.trackEarlier(set)
    const wider: WiderJob[] = []
    // A job that waits for others gets the rules when it is offered.
    const offered = node.jobs().filter(({ phase, waitsFor }) => phase !== JobPhase.ended && waitsFor === undefined)
    for (const { job, name: jobName } of offered) {
      const record = parts.files.get(job)
      const use = record && (await lineage.datasetsOfJob(record)).find((one) => one.name === name)
      if (use === undefined) continue
      await this.#add(job, [use])
      const { phase = JobPhase.ended, startedAt } = node.jobs().find((view) => view.job === job) ?? {}
      if (phase === JobPhase.ended || phase === JobPhase.finishing || this.#meets(job, use)) continue
      // Only the user may stop a running program. Workers and replicas are restarted elsewhere without losing work.
      const isStopped = startedAt === undefined || record?.origin?.isReplica === true
      // Fails if the job ends by itself at this moment.
      if (isStopped) await node.stop(job).catch(() => {})
      wider.push({ job, name: jobName, isStopped })
    }
    if (set.only !== undefined) await lineage.recognizer.remember(set)
    // Again, for the jobs that have ended meanwhile.
    await lineage.trackEarlier(set)
    return wider
  }

  /** Checks the job's whole audience, since after a loss its checkpoints move to another provider. */
  #meets(job: JobId, { only = ANYONE }: DatasetUse): boolean {
    const { parts, node } = this.#options
    const { contacts } = parts.people
    const rule = parseRule(only)
    if (rule === undefined) return true
    const { spec, plan = [] } = parts.interpreter.state.requester.jobs[job] ?? {}
    const own = spec?.only
    const audience = own && audienceOf(contacts, own)
    if (audience === undefined) return false
    const peers = [...audience, ...node.job(job).members.map(({ peer }) => peer)]
    return peers.every((peer) => isInAudience(contacts, [withPoolProviders(contacts, rule, plan)], peer))
  }

  async #add(job: JobId, added: readonly DatasetUse[], sent: readonly string[] = []): Promise<void> {
    const { parts, lineage } = this.#options
    const before = parts.files.get(job)
    if (before === undefined) return
    const origin = { ...before.origin, paths: [...new Set([...(before.origin?.paths ?? []), ...sent])] }
    const datasets = [...new Map([...(before.datasets ?? []), ...added].map((use) => [use.name, use])).values()]
    const record = { ...before, origin, datasets }
    await parts.files.save(record)
    reportDatasetRules(parts, [job])
    await lineage.track(record)
  }
}
