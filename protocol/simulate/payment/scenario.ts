/** Scenarios with payments, drawn at random from a seed. */
import type { Hash } from '../../messages/envelope.ts'
import { createRng, type Rng } from '../../rng.ts'
import { EPOCH_AT } from '../clock.ts'
import { drawFaults, drawScenario, type FaultPlan, type JobPlan, type NodePlan, pick } from '../scenario.ts'
import { SYNC_COMMAND } from '../world.ts'
import { CURRENCY, type PaidScenario, type PriceChange, type WalletAction, type WalletPlan } from './plan.ts'

/** More than any run can spend. */
export const PLENTY_MICRO = 100_000_000
/** 2023-12-01, 00:00 UTC. */
const NEXT_MONTH_AT = 1_701_388_800_000

/** The wall-clock skew that makes a new month begin `ms` after the start of the run. */
export function newMonthAfter(ms: number): number {
  return NEXT_MONTH_AT - EPOCH_AT - ms
}

/** A base scenario, extended with prices and longer jobs. A requester can run out of money only if `faulty` is set. */
export function drawPaidScenario(seed: number, faulty: boolean, hash: Hash): PaidScenario {
  const rng = createRng(seed).fork('payment')
  const base = drawScenario(seed, rng.fork('scenario'), faulty, hash)
  const healAtMs = base.healAtMs * 3
  const skewMs = rng.below(3) === 0 ? newMonthAfter(rng.below(120_000)) : 0
  const wallets: PaidScenario['wallets'] = {}
  const nodes = base.nodes.map((node): NodePlan => {
    const shifted = { ...node, skewMs: node.skewMs + skewMs, usesSnapshots: rng.below(2) === 0 }
    if (faulty && rng.below(8) === 0) return shifted
    wallets[node.self] = faulty ? drawWallet(rng) : { limitMicro: PLENTY_MICRO, ceilingMicro: PLENTY_MICRO / 10 }
    const price = { currency: CURRENCY, priceMicroPerGpuHour: 250_000 + rng.below(150_000) }
    const saveMs = pick(rng, [0, 20_000, 80_000, 200_000])
    return { ...shifted, saveMs, settings: { ...node.settings, ...price } }
  })
  return {
    ...base,
    nodes,
    wallets,
    healAtMs,
    jobs: base.jobs.map((job) => lengthen(rng, job, faulty)),
    faults: faulty
      ? [
          ...base.faults,
          ...drawFaults(rng, nodes, healAtMs),
          ...base.jobs.flatMap((job) => drawAbsence(rng, job, nodes))
        ]
      : [],
    actions: Array.from({ length: faulty ? rng.below(6) : 0 }, () => drawAction(rng, nodes, healAtMs)),
    isPrivate: rng.below(4) > 0,
    priceChanges: faulty ? nodes.flatMap((node) => drawPriceChanges(rng, node, healAtMs)) : []
  }
}

/**
 * A scenario with injected faults, whose jobs have cost limits, and whose requesters are suspended for a while. Most
 * are billed by monthly statement.
 */
export function drawAdvanceScenario(seed: number, hash: Hash): PaidScenario {
  const rng = createRng(seed).fork('advance')
  const paid = drawPaidScenario(seed, true, hash)
  const isOffChain = rng.below(5) > 0
  const sleeps = paid.jobs.slice(0, 1).map(({ requester, atMs }) => ({
    type: 'suspend' as const,
    peer: requester,
    atMs: atMs + rng.below(60_000),
    forMs: 60_000 + rng.below(300_000),
    offlineMs: rng.below(20_000),
    countsSleep: rng.below(2) === 0
  }))
  // The simulator cannot suspend a host with leases, so a requester that is also a provider is shut down.
  const absences = sleeps.map((sleep): FaultPlan => {
    const { peer, atMs, forMs } = sleep
    const isProvider = paid.nodes.some(({ self, settings }) => self === peer && settings.offering)
    return isProvider ? { type: 'crash', peer, atMs, downMs: forMs } : sleep
  })
  return {
    ...paid,
    isPrivate: true,
    wallets: Object.fromEntries(
      Object.entries(paid.wallets).map(([peer, plan]) => [
        peer,
        { ...plan, isOffChain, limitMicro: plan.limitMicro * 3 }
      ])
    ),
    jobs: paid.jobs.map((job) => ({
      ...job,
      spec: {
        ...job.spec,
        outlastsSilence: true,
        hasCeiling: false,
        maxCostMicro: job.spec.needs.nodes * (14_000 + rng.below(30_000))
      }
    })),
    faults: [...paid.faults, ...absences],
    healAtMs: Math.max(paid.healAtMs, ...sleeps.map(({ atMs, forMs, offlineMs }) => atMs + forMs + offlineMs))
  }
}

/** A tight limit or ceiling pays for a few minutes. */
function drawWallet(rng: Rng): WalletPlan {
  return {
    limitMicro: rng.below(2) === 0 ? 14_000 + rng.below(26_000) : PLENTY_MICRO,
    ceilingMicro: rng.below(3) === 0 ? 14_000 + rng.below(8_000) : PLENTY_MICRO / 10,
    isOffChain: rng.below(6) === 0
  }
}

/** Gives a job a longer run time. Half of the jobs that survive losses also replace their members in place. */
function lengthen(rng: Rng, job: JobPlan, faulty: boolean): JobPlan {
  const { spec } = job
  const runMs = String(500 + rng.below(faulty ? 280_000 : 130_000))
  const syncs = spec.needs.nodes > 1 && spec.needs.minNodes > 0 && !spec.dryRun && rng.below(2) === 0
  const gpus = spec.needs.gpus && {
    ...spec.needs.gpus,
    count: faulty && spec.needs.nodes === 1 && rng.below(4) === 0 ? 2 : 1
  }
  return {
    ...job,
    stopAtMs: job.stopAtMs && job.stopAtMs + rng.below(60_000),
    spec: {
      ...spec,
      command: syncs ? [SYNC_COMMAND, runMs] : spec.command.with(0, runMs),
      needs: { ...spec.needs, gpus, ...(syncs && { sync: 'local', perNode: true }) },
      times: { graceMs: pick(rng, [undefined, 1_000, 70_000, 120_000, 600_000]) },
      waitMs: 600_000,
      prices: [],
      hasCeiling: true
    }
  }
}

/** In half of the jobs, payments stop for about as long as a lease lasts without them. */
function drawAbsence(rng: Rng, job: JobPlan, nodes: NodePlan[]): FaultPlan[] {
  const peer = job.requester
  const atMs = job.atMs + rng.below(90_000)
  const forMs = 15_000 + rng.below(60_000)
  const others = nodes.map(({ self }) => self).filter((self) => self !== peer)
  if (rng.below(2) === 0) return []
  if (rng.below(2) === 0) return [{ type: 'crash', peer, atMs, downMs: forMs }]
  return [{ type: 'cut', from: [peer], to: others, atMs, forMs }]
}

/** Half of the providers raise their price for a while. */
function drawPriceChanges(rng: Rng, { self: peer, settings }: NodePlan, healAtMs: number): PriceChange[] {
  if (rng.below(2) === 0) return []
  const usualMicro = settings.priceMicroPerGpuHour
  return [
    { atMs: rng.below(Math.min(healAtMs, 60_000)), peer, priceMicroPerGpuHour: usualMicro + rng.below(usualMicro + 1) },
    { atMs: healAtMs, peer, priceMicroPerGpuHour: usualMicro }
  ]
}

function drawAction(rng: Rng, nodes: NodePlan[], healAtMs: number): WalletAction {
  const common = { atMs: rng.below(healAtMs), peer: pick(rng, nodes).self }
  const type = pick<WalletAction['type']>(rng, ['withdraw', 'claim', 'refund', 'rpcOutage'])
  return type === 'rpcOutage' ? { type, ...common, forMs: rng.below(healAtMs - common.atMs) } : { type, ...common }
}
