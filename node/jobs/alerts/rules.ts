/**
 * The node's alert rules. Each rule checks the same snapshot of the node's state. The dashboard, `swarm status`, `swarm
 * doctor`, `--notify` and the Prometheus rules all derive from this table.
 */
import { queuedAt } from '../../../protocol/requester/job.ts'
import { DAY_MS, MINUTE_MS } from '../../core/text/duration.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { isProviderFault } from '../../../protocol/market/past-failures.ts'
import type { Idle } from '../../core/usage/idle.ts'
import { CPU_METER, type UsageMeter } from '../../core/usage/view.ts'
import type { MissedJobs } from '../hosted/passed-by.ts'
import type { JobView } from '../job.ts'
import type { HostedView, NodeStatus } from '../node.ts'
import { ReachKind } from '../../network/reach-kind.ts'
import type { WalletWarnings } from '../wallet/account.ts'

/** The input of the rules. */
export interface AlertFacts {
  nowAt: number
  status: NodeStatus
  usage: readonly UsageMeter[]
  /** This node's own jobs of the last day, and those that have not ended. */
  jobs: readonly JobView[]
  /** Jobs whose GPUs are idle. */
  idle: ReadonlyArray<{ job: JobView; idle: Idle }>
  /** The jobs that other nodes have run on this machine in the last seven days. */
  hosted: readonly HostedView[]
  /** Jobs of the last seven days that this machine missed because they wanted a lower price. */
  missed: MissedJobs
  wallet?: WalletWarnings
}

/** A one-sentence description of a problem, and a command that helps to fix it. */
export interface AlertFinding {
  text: string
  fix: string
}

export interface Rule {
  /** The summary in the Prometheus rules. */
  summary: string
  /** A `note` is informational, and not a reason to interrupt anybody. @default warning */
  severity?: 'warning' | 'note'
  /** The alert fires once the condition has held for this long. @default 0 */
  forMs?: number
  find: (facts: AlertFacts) => AlertFinding | undefined
}

const MAX_GPU_TEMPERATURE_C = 88
const MIN_FREE_DISK_MIB = 5 * 1024
const MEMORY_ALERT_RATIO = 0.97
const TRAFFIC_ALERT_RATIO = 0.9
/** The number of failures that triggers an alert. */
const FAILURE_THRESHOLD = 3
const UNUSED_DAYS = 7
const LONG_WAIT_MS = 30 * MINUTE_MS

function finding(text: string, fix = ''): AlertFinding {
  return { text, fix }
}

export const RULES = {
  alone: {
    summary: 'No peer is responding',
    find: ({ status: { joining } }) =>
      (joining?.alone?.forMs ?? 0) < 10 * MINUTE_MS
        ? undefined
        : finding('no peer has responded for more than ten minutes', 'swarm status')
  },
  'no-relay': {
    summary: 'The node has lost its relays, and others cannot reach it',
    forMs: 3 * MINUTE_MS,
    find: ({ status: { reach } }) =>
      reach?.kind === ReachKind.unreached
        ? finding('others cannot reach this node: it has lost its relays and cannot find another', 'swarm doctor')
        : undefined
  },
  'gpu-hot': {
    summary: 'A GPU is too hot',
    forMs: 2 * MINUTE_MS,
    find: ({ usage }) => {
      const hot = usage.find(({ now }) => (now.temperatureC ?? 0) >= MAX_GPU_TEMPERATURE_C)
      return (
        hot &&
        finding(
          `${hot.model.toUpperCase()} is at ${hot.now.temperatureC} °C: check its fans and clean out dust`,
          'swarm provider set --power-limit 250W'
        )
      )
    }
  },
  'gpu-failing': {
    summary: 'A GPU is not offered, because it failed its self-test or its power limit cannot be set',
    find: ({ status }) => {
      const failing = status.provider.settings.withheld?.find(({ ownUse }) => ownUse === undefined)
      return (
        failing && finding(`${failing.model.toUpperCase()} is not offered: ${failing.reason}`, 'swarm doctor --gpu')
      )
    }
  },
  'disk-low': {
    summary: 'The disk is nearly full',
    find: ({ status: { provider, dataDir } }) =>
      // Only a node that offers its machine knows its free disk space.
      !provider.settings.offering || provider.pool !== undefined || provider.settings.diskMib >= MIN_FREE_DISK_MIB
        ? undefined
        : finding(
            `only ${(provider.settings.diskMib / 1024).toFixed(1)} GiB are free for jobs on the disk of ${dataDir}`,
            `du -sh ${dataDir}/*`
          )
  },
  'memory-low': {
    summary: 'The memory of the machine is nearly full',
    forMs: 5 * MINUTE_MS,
    find: ({ usage }) => {
      const { now, memoryTotalMib = Infinity } = usage.find(({ unit }) => unit === CPU_METER) ?? { now: {} }
      return (now.memoryMib ?? 0) < MEMORY_ALERT_RATIO * memoryTotalMib
        ? undefined
        : finding('the memory of this machine is nearly full', 'swarm status')
    }
  },
  'traffic-high': {
    summary: 'The monthly traffic limit is nearly used up',
    find: ({ status: { limits } }) =>
      limits === undefined ||
      limits.trafficBytes === 0 ||
      limits.trafficUsedBytes < TRAFFIC_ALERT_RATIO * limits.trafficBytes
        ? undefined
        : finding(
            `${Math.floor((100 * limits.trafficUsedBytes) / limits.trafficBytes)} % of this machine's monthly traffic limit is used up`
          )
  },
  'provider-fails': {
    summary: 'Several of your jobs failed on one provider',
    find: ({ jobs, nowAt }) => {
      const failures = new Map<PeerId, JobView[]>()
      for (const job of jobs) {
        const { outcome, endedAt = 0 } = job
        if (outcome === undefined || outcome.peer === '' || !isProviderFault(outcome) || nowAt - endedAt > DAY_MS)
          continue
        failures.set(outcome.peer, [job, ...(failures.get(outcome.peer) ?? [])])
      }
      const [worst] = [...failures].sort(([, a], [, b]) => b.length - a.length)
      if (worst === undefined || worst[1].length < FAILURE_THRESHOLD) return undefined
      const [peer, failed] = worst
      const name = failed[0]?.members.find((member) => member.peer === peer)?.name ?? peer
      return finding(
        `${failed.length} of your jobs failed on ${name} in a day; new jobs will try it last`,
        `swarm job show ${failed[0]?.job}`
      )
    }
  },
  'fails-here': {
    summary: 'Several jobs from other nodes failed on this machine',
    find: ({ hosted, nowAt }) => {
      const failed = hosted.filter(
        ({ cause, endedAt }) => nowAt - endedAt < DAY_MS && ['runtime-failed', 'not-started'].includes(cause)
      )
      return failed.length < FAILURE_THRESHOLD
        ? undefined
        : finding(`${failed.length} jobs from other nodes could not run on this machine in a day`, 'swarm doctor')
    }
  },
  'pool-fails': {
    summary: 'A pool cannot start providers',
    forMs: 5 * MINUTE_MS,
    find: ({ status: { name, provider, pools = [] } }) => {
      const failing = [{ name, ...provider.pool }, ...pools].find(({ problem }) => problem !== undefined)
      return failing && finding(`the pool ${failing.name} cannot start providers`, 'swarm status')
    }
  },
  'job-waits': {
    summary: 'One of your jobs is waiting for a provider',
    find: ({ jobs, nowAt }) => {
      const waiting = jobs.find((job) => job.waiting !== undefined && nowAt - queuedAt(job) > LONG_WAIT_MS)
      return (
        waiting &&
        finding(`${waiting.name} has waited for a provider for more than half an hour`, `swarm job show ${waiting.job}`)
      )
    }
  },
  'gpus-idle': {
    summary: 'The GPUs of one of your jobs are idle',
    find: ({ idle: [first] }) =>
      first && finding(`the GPUs of ${first.job.name} are idle`, `swarm job show ${first.job.job}`)
  },
  'claim-due': {
    summary: 'Earnings will be lost unless they are claimed',
    find: ({ wallet }) => (wallet?.claimDue === undefined ? undefined : finding(wallet.claimDue, 'swarm wallet claim'))
  },
  'chain-unreadable': {
    summary: 'The node refuses jobs that pay through a channel, because it cannot read the chain',
    forMs: MINUTE_MS,
    find: ({ wallet }) => (wallet?.noBids === undefined ? undefined : finding(wallet.noBids, 'swarm wallet'))
  },
  'wallet-fails': {
    summary: 'The wallet is damaged, or cannot use its chain',
    forMs: 15 * MINUTE_MS,
    find: ({ wallet }) => (wallet?.failing === undefined ? undefined : finding(wallet.failing, 'swarm wallet'))
  },
  'gas-low': {
    summary: 'The wallet has too little ETH for fees',
    forMs: 15 * MINUTE_MS,
    find: ({ wallet }) => (wallet?.lowGas === undefined ? undefined : finding(wallet.lowGas, 'swarm wallet'))
  },
  'nobody-comes': {
    summary: 'The machine is offered but unused',
    severity: 'note',
    find: ({ status: { provider, startedAt }, hosted, missed, nowAt }) => {
      if (!provider.settings.offering || hosted.length + provider.leases.length > 0) return undefined
      if (provider.pool !== undefined || nowAt - startedAt < UNUSED_DAYS * DAY_MS) return undefined
      const why = missed.jobs === 0 ? '' : `; ${missed.jobs} wanted such a machine at a lower price`
      return finding(`nobody has used this machine for ${UNUSED_DAYS} days${why}`, 'swarm provider price')
    }
  },
  'newer-version': {
    summary: 'A newer version is installed but not running yet',
    severity: 'note',
    find: ({ status: { installed } }) =>
      installed?.newer === undefined
        ? undefined
        : finding(`version ${installed.newer} is installed but not running yet`, 'swarm update')
  }
} satisfies Record<string, Rule>

export type RuleName = keyof typeof RULES
