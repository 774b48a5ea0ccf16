/** Jobs that ride out outages and add workers, on providers that support both. */
import type { ExecutionContext } from 'ava'
import { jobIdOf } from '../../job-id.ts'
import type { JobSpec } from '../../job-spec.ts'
import type { Requirements } from '../../messages/messages.ts'
import { hash } from '../_seeds.ts'
import { simulate } from '../run.ts'
import { type FaultPlan, gangSpec, type JobPlan, providerSettings } from '../scenario.ts'
import type { ProviderSettings } from '../../provider-settings.ts'

/** Drops all links of a peer. */
export function outage(peer: string, peers: string[], atMs: number, forMs: number): FaultPlan[] {
  const others = peers.filter((each) => each !== peer)
  return [
    { type: 'cut', from: [peer], to: others, atMs, forMs },
    { type: 'cut', from: others, to: [peer], atMs, forMs }
  ]
}

export const PEERS = ['r', 'p0', 'p1', 'p2', 'p3']

export interface LongJob {
  needs?: Partial<Requirements>
  spec?: Partial<JobSpec>
  demand?: JobPlan['demand']
  faults?: FaultPlan[]
  /** A job of this provider's owner, which waits for its GPU from 50 s on. */
  rival?: { peer: string; untilMs: number }
  settings?: (peer: string) => Partial<ProviderSettings>
}

function rivalJob({ peer, untilMs }: NonNullable<LongJob['rival']>): JobPlan {
  const spec = { ...gangSpec(1, ['1000', '0']), only: [{ label: '--only', names: [], peers: [peer] }] }
  return {
    atMs: 50_000,
    requester: peer,
    job: jobIdOf(hash, peer, 't'),
    trace: 't',
    stopAtMs: untilMs,
    mayEndEarly: true,
    spec
  }
}

/** Runs a job of 400 s, by default on two of four providers. Times are in seconds. */
export function runLongJob(t: ExecutionContext, { needs, spec, demand, faults = [], settings, rival }: LongJob) {
  const plain = gangSpec(2, ['400000', '0', '0'])
  const nodes = PEERS.map((self) => ({
    self,
    settings: { ...providerSettings(self, self !== 'r'), ...settings?.(self) },
    skewMs: 0,
    driftPpm: 0
  }))
  const job = {
    atMs: 100,
    requester: 'r',
    job: jobIdOf(hash, 'r', 't'),
    trace: 't',
    stopAtMs: undefined,
    mayEndEarly: true,
    spec: { ...plain, outlastsSilence: true, ...spec, needs: { ...plain.needs, termMs: 1_200_000, ...needs } },
    demand
  }
  const scenario = {
    seed: 1,
    nodes,
    jobs: rival === undefined ? [job] : [job, rivalJob(rival)],
    network: { dropPerMille: 0, duplicatePerMille: 0, slowPerMille: 0, slowMs: 0 },
    faults,
    healAtMs: 900_000
  }
  const { problems, outcomes, outputs, log } = simulate(1, { hash, faulty: false, keepLog: true, scenario })
  t.deepEqual(problems, [])
  const all = (name: string) => log.filter(({ event }) => event === name)
  const [started] = all('job:started')
  const lead = String(started?.['driver'])
  return {
    cause: outcomes[job.job],
    outputs: outputs[job.job],
    starts: all('job:started').length,
    lead,
    worker: String((started?.['peers'] as string[] | undefined)?.find((peer) => peer !== lead)),
    peersOf: (name: string) => all(name).map(({ peer }) => peer),
    timeOf: (name: string) => (Number(all(name).at(-1)?.t) - Number(log[0]?.t)) / 1000
  }
}
