/** Small scenarios with payments, for tests. */
import type { ExecutionContext } from 'ava'
import { sum } from '../../checker/payments.ts'
import { jobIdOf } from '../../job-id.ts'
import type { Requirements } from '../../messages/messages.ts'
import { hash } from '../_seeds.ts'
import { NO_FAULTS } from '../network.ts'
import { gangSpec, type JobPlan, type NodePlan, settingsOf, unitOf } from '../scenario.ts'
import { CURRENCY, type PaidScenario, type WalletPlan } from './plan.ts'
import { simulatePaid, totalOf } from './run.ts'
import { PLENTY_MICRO } from './scenario.ts'

export const WALLET: WalletPlan = { limitMicro: PLENTY_MICRO, ceilingMicro: PLENTY_MICRO / 10 }

export function jobOf(atMs: number, runMs: number, needs: Partial<Requirements> = {}): JobPlan {
  const plain = gangSpec(1, [String(runMs), '0'])
  const spec = { ...plain, waitMs: 30_000, needs: { ...plain.needs, ...needs } }
  const trace = `at ${atMs}`
  return { atMs, requester: 'r', job: jobIdOf(hash, 'r', trace), trace, spec, stopAtMs: undefined, mayEndEarly: true }
}

export type Setup = Partial<PaidScenario> & {
  providers?: number
  payer?: Partial<WalletPlan>
  skewMs?: number
  saveMs?: number
  adapt?: (node: NodePlan) => NodePlan
  /** Problems that follow from the scenario itself. */
  excused?: RegExp
}

/** Runs jobs of `r` at providers `p0`, `p1`, … with two GPUs each. A GPU costs 100 millionths a second. */
export function runPaid(
  t: ExecutionContext,
  jobs: JobPlan[],
  { providers = 1, payer, skewMs = 0, saveMs, adapt = (node) => node, excused, ...more }: Setup = {}
) {
  const peers = ['r', ...Array.from({ length: providers }, (_, at) => `p${at}`)]
  const price = { currency: CURRENCY, priceMicroPerGpuHour: 360_000 }
  const scenario: PaidScenario = {
    seed: 1,
    nodes: peers
      .map(
        (self): NodePlan => ({
          self,
          settings: { ...settingsOf(self, self !== 'r', [unitOf(`${self}:0`), unitOf(`${self}:1`)]), ...price },
          skewMs,
          driftPpm: 0,
          saveMs,
          usesSnapshots: true
        })
      )
      .map(adapt),
    wallets: { ...Object.fromEntries(peers.map((peer) => [peer, WALLET])), r: { ...WALLET, ...payer } },
    jobs,
    network: NO_FAULTS,
    faults: [],
    actions: [],
    healAtMs: Math.max(...jobs.map(({ atMs }) => atMs)) + 600_000,
    isPrivate: payer?.isOffChain === true,
    ...more
  }
  const report = simulatePaid(scenario, { hash, faulty: false, keepLog: true })
  const problems = report.problems.filter((problem) => excused?.test(problem) !== true)
  t.deepEqual(problems, [], JSON.stringify(scenario.faults))
  return {
    ...report,
    causes: Object.values(report.outcomes),
    billedMicro: totalOf(report.receipts),
    claimedMicro: sum(report.accounts.map(({ funds }) => funds.claimedMicro))
  }
}
