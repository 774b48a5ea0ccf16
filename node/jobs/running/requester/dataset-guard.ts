/**
 * Enforces the rules of datasets outside job submission: before a workload starts, and on jobs that are already
 * running. A dataset's rule (`only`) restricts which providers may receive it. The set of peers that a rule allows is
 * its audience.
 */
import type { AudienceRule } from '../../../../protocol/job-spec.ts'
import type { JobId } from '../../../../protocol/messages/messages.ts'
import { audienceOf, isInAudience, withPoolProviders } from '../../../../protocol/requester/audience.ts'
import { JobState } from '../../../../protocol/requester/job-states.ts'
import { ANYONE, KEPT_MEMBERS } from '../../../core/text/only.ts'
import { jobInAddress } from '../../../files/data/address.ts'
import type { DatasetUse } from '../../../files/data/dataset-use.ts'
import type { DatasetRules, PlannedJob, Restriction, WiderJob } from '../../dataset-rules.ts'
import { JobPhase, type JobSubmission } from '../../job.ts'
import type { SwarmNode } from '../../node.ts'
import { parseRule, restrictionField, ruleOfKept, rulesOfDatasets, settingToKeep } from '../../people/audience-rules.ts'
import { PeopleError, PeopleErrorCode } from '../../people/errors.ts'
import type { SecretRules } from '../../secrets/guard.ts'
import type { NodeParts } from '../parts.ts'
import type { Lineage } from './lineage.ts'
import { withoutDigest } from '../../../files/data/errors.ts'
import { CONFIRM_COMMAND, isStoreUnconfirmed } from '../../../core/state/recoveries.ts'

export interface DatasetGuardOptions {
  parts: Pick<NodeParts, 'config' | 'library' | 'files' | 'people' | 'interpreter'>
  node: Pick<SwarmNode, 'jobs' | 'job' | 'stop' | 'findNamed'>
  lineage: Lineage
  secrets: Pick<SecretRules, 'admit'>
  rulesOf: (job: Pick<JobSubmission, 'only' | 'withinSetting' | 'datasets' | 'origin'>) => AudienceRule[]
}

/**
 * Reports the rules that jobs received after submission to the state machine, so that later attempts obey them. The
 * state machine does not keep them across a restart.
 */
export function reportAddedRules(
  { files, interpreter, people }: Pick<NodeParts, 'files' | 'interpreter' | 'people'>,
  jobs: readonly JobId[] = Object.keys(interpreter.state.requester.jobs)
): void {
  for (const job of jobs) {
    const { datasets = [], allowsAnyone = false, isForMembers = false } = files.get(job) ?? {}
    const { spec, state } = interpreter.state.requester.jobs[job] ?? {}
    const needsDefault = state !== JobState.ended && spec?.only === undefined && !allowsAnyone
    const added = isForMembers ? ruleOfKept(KEPT_MEMBERS, people.contacts) : people.ruleForOldJobs
    const rules = [...rulesOfDatasets(datasets), ...(needsDefault && added !== undefined ? [added] : [])]
    if (rules.length > 0) interpreter.report({ type: 'jobRules', job, rules })
  }
}

export class DatasetGuard implements DatasetRules {
  readonly #options: DatasetGuardOptions

  constructor(options: DatasetGuardOptions) {
    this.#options = options
  }

  rulesToStore({ only }: PlannedJob): { only?: string; setting: string } {
    const { people } = this.#options.parts
    return only === undefined ? { setting: settingToKeep(people) } : { only: people.checkRule(only), setting: '' }
  }

  /** Returns the restrictions that will apply to a workload's jobs. */
  async check({ only, withinSetting, data = [], image, origin }: PlannedJob, archive?: string): Promise<Restriction> {
    const { parts, node, lineage, rulesOf } = this.#options
    const namedDatasets = parts.library.names()
    const sets = data.flatMap(({ name, path, copy }) => {
      const root = path ?? namedDatasets.find((set) => set.name === name)?.path
      return root === undefined ? [] : { root, copy }
    })
    const jobRefs = sets.flatMap(({ root }) => jobInAddress(root) ?? [])
    const jobs = await Promise.all(jobRefs.map(async (jobRef) => (await node.findNamed(jobRef)) ?? []))
    const inputs = {
      origin: { ...origin, jobs: [...(origin?.jobs ?? []), ...jobs.flat()] },
      data: sets,
      image: image === undefined ? undefined : { root: withoutDigest(image), name: image }
    }
    const datasets = await lineage.datasetsOf(inputs, async () => archive)
    const rules = rulesOf({ only, withinSetting, datasets, origin })
    if (datasets.length > 0) await lineage.trackImage(inputs.image)
    const { contacts } = parts.people
    return {
      restrictedBy: restrictionField(rules).restrictedBy ?? [],
      audience: audienceOf(contacts, rules),
      inheritedAudience: audienceOf(contacts, rulesOfDatasets(datasets))
    }
  }

  /**
   * Call this before sending files into a running job. Throws if the job may use a provider that the files' datasets
   * exclude. Otherwise adds those datasets to the job, and returns their names.
   */
  async admit(job: JobId | undefined, paths: readonly string[]): Promise<string[]> {
    if (paths.length > 0 && isStoreUnconfirmed(this.#options.parts.config.dataDir))
      throw new PeopleError(
        PeopleErrorCode.badRule,
        `the rules of datasets may be incomplete, so nothing was sent: check \`swarm data list\`, then run: ${CONFIRM_COMMAND}`
      )
    const datasets = await this.#options.lineage.datasetsOf({ origin: { paths: [...paths] } })
    const names = datasets.map(({ name }) => name)
    if (job === undefined) {
      const restricted = datasets.find(({ only }) => only !== undefined)
      if (restricted === undefined) return names
      throw new PeopleError(
        PeopleErrorCode.badRule,
        `the dataset ${restricted.name} (only ${restricted.only}) restricts ${restricted.via}, and another node would not know that rule, so nothing was sent: leave the file out, or run without --on`
      )
    }
    const violated = datasets.find((use) => !this.#satisfiesRule(job, use))
    if (violated !== undefined)
      throw new PeopleError(
        PeopleErrorCode.badRule,
        `the dataset ${violated.name} (only ${violated.only}) restricts ${violated.via}, but ${job} allows other providers, so it was not sent: start the job or service with --only ${violated.only}`
      )
    const { parts, secrets } = this.#options
    await secrets.admit(
      paths,
      parts.interpreter.state.requester.jobs[job]?.spec.only,
      parts.files.get(job)?.origin?.dirs
    )
    await this.#addDatasetsToJob(job, datasets, paths)
    return names
  }

  /**
   * Applies a newly added dataset's rule to unfinished jobs. Returns the jobs that allow providers that the rule
   * excludes.
   */
  async apply(name: string): Promise<WiderJob[]> {
    const { parts, node, lineage } = this.#options
    const set = parts.library.names().find((one) => one.name === name)
    if (set === undefined) return []
    await lineage.trackEarlier(set)
    const violatingJobs: WiderJob[] = []
    // A job that is waiting for other jobs gets the rules when its offer is sent.
    const offeredJobs = node.jobs().filter(({ phase, waitsFor }) => phase !== JobPhase.ended && waitsFor === undefined)
    for (const { job, name: jobName } of offeredJobs) {
      const record = parts.files.get(job)
      const use = record && (await lineage.datasetsOfJob(record)).find((one) => one.name === name)
      if (use === undefined) continue
      await this.#addDatasetsToJob(job, [use])
      const { phase = JobPhase.ended, startedAt } = node.jobs().find((view) => view.job === job) ?? {}
      if (phase === JobPhase.ended || phase === JobPhase.finishing || this.#satisfiesRule(job, use)) continue
      // Only the user may stop a running program. Workers and replicas are restarted elsewhere without losing work.
      const isStopped = startedAt === undefined || record?.origin?.isReplica === true
      // Fails if the job ends by itself at this moment.
      if (isStopped) await node.stop(job).catch(() => {})
      violatingJobs.push({ job, name: jobName, isStopped })
    }
    if (set.only !== undefined) await lineage.recognizer.remember(set)
    // Repeat, to cover the jobs that have ended meanwhile.
    await lineage.trackEarlier(set)
    return violatingJobs
  }

  /**
   * Whether every provider that the job may use satisfies the dataset's rule. Checking the current members is not
   * enough, since checkpoints move to another provider when one is lost.
   */
  #satisfiesRule(job: JobId, { only = ANYONE }: DatasetUse): boolean {
    const { parts, node } = this.#options
    const { contacts } = parts.people
    const rule = parseRule(only)
    if (rule === undefined) return true
    const { spec, plan = [] } = parts.interpreter.state.requester.jobs[job] ?? {}
    const jobRules = spec?.only
    const audience = jobRules && audienceOf(contacts, jobRules)
    if (audience === undefined) return false
    const peers = [...audience, ...node.job(job).members.map(({ peer }) => peer)]
    return peers.every((peer) => isInAudience(contacts, [withPoolProviders(contacts, rule, plan)], peer))
  }

  async #addDatasetsToJob(job: JobId, added: readonly DatasetUse[], sentPaths: readonly string[] = []): Promise<void> {
    const { parts, lineage } = this.#options
    const previous = parts.files.get(job)
    if (previous === undefined) return
    const origin = { ...previous.origin, paths: [...new Set([...(previous.origin?.paths ?? []), ...sentPaths])] }
    const datasets = [...new Map([...(previous.datasets ?? []), ...added].map((use) => [use.name, use])).values()]
    const record = { ...previous, origin, datasets }
    await parts.files.save(record)
    reportAddedRules(parts, [job])
    await lineage.track(record)
  }
}
