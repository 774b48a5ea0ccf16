/** Runs trials round by round, and keeps a testnet for as long as the rounds have one setup. */
import { setTimeout as delay } from 'node:timers/promises'
import { buildEnvironment } from '../examples/runner/environment.ts'
import type { NodePlan } from '../local/plan.ts'
import { type Outcome, TrialJob } from './_job.ts'
import { Network } from './_network.ts'
import { drawTrial, type Fault, type FaultKind, type Rerun, type Trial } from './_plan.ts'

/** Longer than the ten seconds after which a silent peer counts as lost. */
const REQUESTER_AWAY_MS = 12_000

type Step = (job: TrialJob) => Promise<void>

export async function* runTrials(seeds: number[]): AsyncGenerator<Outcome> {
  const trials = seeds.map(drawTrial)
  for (const file of new Set(trials.flatMap(({ program }) => program.requirements ?? []))) await buildEnvironment(file)
  for (const alike of Map.groupBy(trials, ({ setup, rerun }) => `${setup} ${rerun !== undefined}`).values()) {
    const { setup, rerun } = alike[0]!
    const providers = Math.max(...alike.map(({ program, faults }) => program.nodes + faults.length))
    let network: Network | undefined
    try {
      for (const round of Map.groupBy(alike, (trial) => trial.round).values()) {
        network ??= await Network.up(setup, providers, rerun !== undefined)
        const outcomes = await new Round(network, round).run()
        yield* outcomes
        if (outcomes.every(({ verdict }) => verdict !== 'stuck')) continue
        // A job or a fault may be left.
        await network.down()
        network = undefined
      }
    } finally {
      await network?.down()
    }
  }
}

class Round {
  readonly #network: Network
  readonly #trial: Trial
  readonly #jobs: TrialJob[]
  readonly #spares: NodePlan[]

  constructor(network: Network, trials: Trial[]) {
    this.#network = network
    this.#trial = trials[0]!
    this.#jobs = trials.map((trial) => new TrialJob(network, trial))
    this.#spares = [...network.providers]
  }

  async run(): Promise<Outcome[]> {
    const { program, faults, rerun } = this.#trial
    try {
      await this.#network.offerOnly(this.#spares.splice(0, program.nodes))
      await this.#each((job) => job.submit())
      for (const [index, fault] of faults.entries()) {
        if (fault[1] === 'successor') continue
        await this.#each((job) => job.waitForBackup())
        const members = this.#active[0]?.members
        if (members === undefined) break
        const next = faults[index + 1]
        if (rerun) await this.#rerunAfter(fault, members, rerun)
        else if (next?.[1] === 'successor') await this.#loseLeadAndSuccessor(fault[0], members[0]!, next[0])
        else await this.#outlive(fault, members)
      }
      await this.#each((job) => job.finish())
    } catch (error) {
      for (const job of this.#jobs) job.giveUp(error)
    }
    return await Promise.all(this.#jobs.map((job) => job.outcome()))
  }

  async #outlive([kind, target]: Fault, members: NodePlan[]): Promise<void> {
    const network = this.#network
    const isManager = target === 'requester' || target === 'host'
    const victim = isManager ? network.manager : members[target === 'lead' ? 0 : 1]!
    const spare = isManager ? undefined : this.#spares.shift()
    const silencesAll = this.#trial.program.nodes === 1 && (kind === 'kill' || kind === 'cut')
    await using contact = new AsyncDisposableStack()
    if (spare && silencesAll) contact.use(await network.keepInTouch(spare))
    else if (spare) await network.offerOnly([...members, spare])
    const heal = await this.#inject(kind, victim)
    await (isManager ? delay(REQUESTER_AWAY_MS) : this.#each((job) => job.waitUntilOff(victim)))
    await heal()
    if (target === 'host') await network.waitForDeputy()
  }

  async #loseLeadAndSuccessor(kind: FaultKind, lead: NodePlan, nextKind: FaultKind): Promise<void> {
    const network = this.#network
    const successor = this.#spares.shift()!
    const last = this.#spares.shift()!
    await using _ = await network.keepInTouch(last)
    await network.offerOnly([successor])
    const since = Date.now()
    const healLead = await this.#inject(kind, lead)
    await Promise.any(this.#active.map((job) => job.waitForLease(since)))
    const healSuccessor = await network.inject(nextKind, successor)
    await network.offerOnly([last])
    await this.#each((job) => job.outliveSuccessor(nextKind, successor, since))
    await this.#each((job) => job.waitUntilOff(successor))
    await Promise.all([healLead(), healSuccessor()])
  }

  async #rerunAfter([kind, target]: Fault, members: NodePlan[], rerun: Rerun): Promise<void> {
    const victim = members[target === 'lead' ? 0 : 1]!
    const heal = await this.#inject(kind, victim)
    const eachFailed = (step: Step): Promise<unknown> =>
      this.#each(
        step,
        this.#jobs.filter(({ awaitsRerun }) => awaitsRerun)
      )
    if (rerun === 'back at once') await heal()
    // With no member that has seen the crash, a detached job waits for its provider.
    else if (members.length === 1) await this.#each((job) => job.cancel())
    await this.#each((job) => job.waitForEnd())
    if (rerun === 'back late') await heal()
    if (rerun !== 'from backup') await eachFailed((job) => job.waitForFiles())
    await eachFailed((job) => job.applyResult())
    // The files that it delivers now must not disturb the second job.
    if (rerun === 'from backup') await heal()
    await this.#network.offerOnly([...members.filter((each) => each !== victim), this.#spares.shift()!])
    await eachFailed((job) => job.rerun())
  }

  async #inject(kind: FaultKind, victim: NodePlan): Promise<() => unknown> {
    for (const job of this.#active) job.recordFault(kind, victim)
    return await this.#network.inject(kind, victim)
  }

  get #active(): TrialJob[] {
    return this.#jobs.filter(({ isActive }) => isActive)
  }

  #each(step: Step, jobs = this.#active): Promise<unknown> {
    return Promise.all(jobs.map((job) => step(job).catch((error: unknown) => job.giveUp(error))))
  }
}
