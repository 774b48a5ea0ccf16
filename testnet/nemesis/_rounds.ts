/** Runs trials round by round, and keeps a testnet for as long as the rounds have one setup. */
import { setTimeout as delay } from 'node:timers/promises'
import { buildEnvironment } from '../examples/runner/environment.ts'
import { type Outcome, TrialJob } from './_job.ts'
import { Network } from './_network.ts'
import { drawTrial, type Trial } from './_plan.ts'

/** Longer than the ten seconds after which a silent peer counts as lost. */
const REQUESTER_AWAY_MS = 12_000

export async function* runTrials(seeds: number[]): AsyncGenerator<Outcome> {
  const trials = seeds.map(drawTrial)
  for (const file of new Set(trials.flatMap(({ program }) => program.requirements ?? []))) await buildEnvironment(file)
  for (const [setup, alike] of Map.groupBy(trials, (trial) => trial.setup)) {
    const providers = Math.max(...alike.map(({ program, faults }) => program.nodes + faults.length))
    let network: Network | undefined
    try {
      for (const round of Map.groupBy(alike, (trial) => trial.round).values()) {
        network ??= await Network.up(setup, providers)
        const outcomes = await runRound(network, round)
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

async function runRound(network: Network, trials: Trial[]): Promise<Outcome[]> {
  const { program, faults } = trials[0]!
  const jobs = trials.map((trial) => new TrialJob(network, trial))
  const active = (): TrialJob[] => jobs.filter(({ isActive }) => isActive)
  const each = (step: (job: TrialJob) => Promise<void>): Promise<unknown> =>
    Promise.all(active().map((job) => step(job).catch((error: unknown) => job.giveUp(error))))
  const spares = [...network.providers]
  try {
    await network.offerOnly(spares.splice(0, program.nodes))
    await each((job) => job.submit())
    for (const [kind, target] of faults) {
      await each((job) => job.waitForBackup())
      const members = active()[0]?.members
      if (members === undefined) break
      const isManager = target === 'requester' || target === 'host'
      const victim = isManager ? network.manager : members[target === 'lead' ? 0 : 1]!
      const spare = isManager ? undefined : spares.shift()
      const silencesAll = program.nodes === 1 && (kind === 'kill' || kind === 'cut')
      await using contact = new AsyncDisposableStack()
      if (spare && silencesAll) contact.use(await network.keepInTouch(spare))
      else if (spare) await network.offerOnly([...members, spare])
      for (const job of active()) job.recordFault(kind, victim)
      const heal = await network.inject(kind, victim)
      await (isManager ? delay(REQUESTER_AWAY_MS) : each((job) => job.waitUntilOff(victim)))
      await heal()
      if (target === 'host') await network.waitForDeputy()
    }
    await each((job) => job.finish())
  } catch (error) {
    for (const job of jobs) job.giveUp(error)
  }
  return await Promise.all(jobs.map((job) => job.outcome()))
}
