/** Explains why no provider took a job, and what the user can do. */
import { OLDEST_RAY } from '../../lease/environment/versions.ts'
import type { JobFunnel, JobView } from '../../jobs/job.ts'
import { SHARED_FOR_TRUSTED } from '../../../protocol/fit/features.ts'
import { PRIVATE_INDEX } from '../../../protocol/fit/indexes.ts'
import { UDP_ADVICE } from '../../../protocol/fit/udp.ts'
import {
  OVER_GPU_LIMIT,
  OVER_TIME_LIMIT,
  rewordMismatch,
  refusalLabel
} from '../../../protocol/market/refusal-words.ts'
import { GPU_LIMIT_FIELD, ReasonCode, RefusalCode, TIME_LIMIT_FIELD } from '../../../protocol/messages/messages.ts'
import { UNREADABLE_CHAIN_FIELD } from '../../../protocol/payment/policy.ts'
import { plain } from '../format/text.ts'
import { count } from '../format/units.ts'
import { priceDetail, type PriceRefusal } from '../../core/text/price-detail.ts'
import { maxTimeFlag } from '../../core/text/waiting-for-busy.ts'
import { obstacleIn } from '../../../protocol/requester/payment/obstacles.ts'
import type { MismatchFields } from '../../../protocol/fit/mismatch.ts'
import { ownValue } from '../../../protocol/own-value.ts'

/** Explanations of a missing feature, by what the provider has instead, or else by the feature. */
const MISSING_FEATURES: Readonly<Record<string, string>> = {
  volumes:
    'keeps no volumes: its owner has disabled them, it runs without root, or its Linux is too old; remove --volume',
  [SHARED_FOR_TRUSTED]:
    'shares directories only for its owner, friends and private networks; become friends, or its owner can run `swarm config set shared-dirs anyone`',
  shared:
    'cannot mount a --shared directory: it has the process sandbox, no /dev/fuse, or has disabled it; its owner sees why with `swarm doctor`'
}

const NO_FIELDS: MismatchFields = { field: '', asked: '', have: '' }

/** What each refusal means, and what to do about it. `requesterPeer` is this node's peer ID. */
const EXPLANATIONS: Record<
  RefusalCode,
  (requesterPeer: string, fields: MismatchFields, refusal: PriceRefusal) => string
> = {
  [RefusalCode.notAllowed]: (requesterPeer, { field }) =>
    field === 'job'
      ? 'does not run this job, because its owner refused it; ask the owner why, or use another machine'
      : `does not accept your jobs; if you are friends, its owner sees why in \`swarm status\`; otherwise the owner can allow them with: swarm provider set --allow ${requesterPeer}`,
  [RefusalCode.busy]: (_, { field }) =>
    field === GPU_LIMIT_FIELD
      ? 'your other jobs leave too little of your GPU limit; stop one, or queue the job with --wait 1h'
      : 'is busy; queue the job with --wait 10m',
  [RefusalCode.gpuModel]: () =>
    'has a different GPU model or none; list more models in --gpus (A100,H100), or specify only the memory (24GB..)',
  [RefusalCode.gpuMemory]: () => 'has GPUs with a different memory size; widen the range in --gpus, for example 24GB..',
  [RefusalCode.gpuCount]: (_, { have }) =>
    have.includes('NCCL')
      ? 'cannot run NCCL in such a lease; match --gpus and --nodes to what it has, or ask its owner to run `swarm doctor --gpu`'
      : 'has too few GPUs; lower the count in --gpus and raise --nodes',
  [RefusalCode.gpuCompute]: () =>
    'has GPUs that are too old or too new; lower --min-compute, or use packages that are built for them',
  [RefusalCode.driver]: () =>
    'has an older NVIDIA driver, which its owner can update; lower --min-driver or --min-cuda, or use packages for an older CUDA',
  [RefusalCode.claimed]: () => 'has only claimed GPUs, which are for testing; accept them with --accept-claimed',
  [RefusalCode.cpus]: () => 'has too few CPU cores; lower --cpus',
  [RefusalCode.memory]: () => 'has too little memory; lower --memory',
  [RefusalCode.region]: () => 'is in another region; change or remove --region',
  [RefusalCode.price]: (_, _fields, refusal) =>
    obstacleIn(refusal, refusal.limitUnit) ?? 'is too expensive; raise or remove --max-price',
  [RefusalCode.term]: (_, { field }) =>
    field === TIME_LIMIT_FIELD ? OVER_TIME_LIMIT : 'does not allow leases that long; lower --max-time',
  [RefusalCode.limit]: () => OVER_GPU_LIMIT,
  [RefusalCode.archive]: () => 'does not accept an upload this large; exclude files with .swarmignore',
  [RefusalCode.disk]: () =>
    'has too little free disk space for the datasets or the image; use fewer --data datasets or a smaller image, or ask its owner to free disk space or raise --blob-cache',
  [RefusalCode.environment]: (_, { have }) =>
    have === PRIVATE_INDEX
      ? 'installs requirements only for friends, because its package index is private; ask its owner for an invitation, or use --requirements none'
      : 'does not install requirements, or not from the index they specify; use --requirements none, or remove the index line',
  [RefusalCode.hub]: () => 'does not download from model hubs; download the model and pass its directory with --data',
  [RefusalCode.feature]: (_, { asked, have }) =>
    (have === SHARED_FOR_TRUSTED ? MISSING_FEATURES[have] : ownValue(MISSING_FEATURES, asked)) ??
    'lacks a feature that the job needs: it runs without root, or its owner has disabled it',
  [RefusalCode.image]: (_, { field, have: arch }) =>
    field !== 'image.arch' || !/^\w+$/.test(arch)
      ? 'cannot run this container image: it runs without root, its owner does not allow the registry, or its CPU architecture differs'
      : `has another CPU architecture than the image; use an image from \`docker build --platform linux/${arch === 'x64' ? 'amd64' : arch}\``,
  [RefusalCode.packages]: () =>
    'does not install Debian 12 packages: it runs without root, its OS is older or different, its CPU is not x86-64, or its owner disabled them; remove --apt, or use --image with a container image that has the programs',
  [RefusalCode.isolation]: (_, { asked }) =>
    asked === 'paths'
      ? 'has no fixed paths like /work or /data, which the job names or requires; use relative paths, $SWARM_DATA and $SWARM_OUTPUT, or pass --isolation any'
      : 'runs without the full sandbox, and lacks isolation that the job requires; relax --isolation, or remove --egress none',
  [RefusalCode.egress]: () => 'does not allow internet access from jobs; remove --egress',
  [RefusalCode.versions]: () =>
    `has a different Ray or Python version or, with --requirements, a different architecture; ask for Ray ${OLDEST_RAY} or later, remove --python, or lower --nodes`,
  [RefusalCode.udp]: () =>
    `cannot connect to the other providers because UDP or WireGuard is missing, and not all of them have streams; ${UDP_ADVICE}`,
  [RefusalCode.noRuntime]: (_, { field }) =>
    field === UNREADABLE_CHAIN_FIELD
      ? 'cannot check deposits now, because its RPC endpoint fails; nothing was deposited; queue the job with --wait 10m'
      : 'cannot run jobs now; its owner can find out why with: swarm doctor',
  [RefusalCode.draining]: () =>
    'is not accepting new jobs: it is paused, outside its hours, or disabled; --wait 12h waits for it to open, and its owner can check with: swarm provider',
  [RefusalCode.preempted]: () => 'leased its units to another job at the same moment; try again',
  [RefusalCode.unknown]: () => 'does not know this job',
  [RefusalCode.holdExpired]: () => 'released its reservation because the reply came too late; try again',
  [RefusalCode.superseded]: () => 'has seen a newer attempt of this job',
  [RefusalCode.notMember]: () => 'is not a member of this job',
  [RefusalCode.outdated]: () => 'runs another release than this node; run `swarm update` on the older machine',
  [RefusalCode.badRequest]: () => 'did not understand the offer; it may run another version of Swarm'
}

/**
 * Formats the scheduling funnel in one line: `5 seen → 3 match → 3 asked → 2 answered → 1 bid`. If enough providers
 * responded to the gossiped offer before the search found any, the line is `3 answered the broadcast → 3 bids`.
 */
export function funnelLine({ seen, matched, asked, answered, bids }: JobFunnel): string {
  if (seen === 0 && asked === 0 && answered > 0) return `${answered} answered the broadcast → ${count(bids, 'bid')}`
  return `${seen} seen → ${matched} match → ${asked} asked → ${answered} answered → ${count(bids, 'bid')}`
}

/** Summarises a provider search. It finds only adverts, and a provider that accepts no jobs publishes none. */
export function searchLine({ seen, matched }: Pick<JobFunnel, 'seen' | 'matched'>, connected: number): string {
  if (seen > 0 || connected === 0) return `${count(seen, 'provider')} seen, ${matched} match`
  return `connected to ${count(connected, 'node')}, but no provider is available; providers that are paused, are outside their hours or do not accept your jobs are not listed`
}

/** One line for each kind of refusal, the most frequent first. */
export function refusalLines({ refusals }: Pick<JobFunnel, 'refusals'>, requesterPeer: string): string[] {
  return refusals
    .toSorted((a, b) => b.count - a.count)
    .map(({ code, count: times, ...refusal }) => {
      const text = ownValue(EXPLANATIONS, code)?.(requesterPeer, refusal.mismatch ?? NO_FIELDS, refusal) ?? 'refused'
      const detail = code === RefusalCode.price ? priceDetail(refusal) : rewordMismatch(refusal)
      return `${times} × ${plain(refusalLabel(code))}: ${text}${detail === '' ? '' : `  (${plain(detail)})`}`
    })
}

/** Why matching pools have started no providers. */
export function poolProblemLines({ pools = [] }: Pick<JobFunnel, 'pools'>): string[] {
  return pools.flatMap(({ problem }) =>
    problem === undefined ? [] : `a pool cannot start providers: ${plain(problem)}`
  )
}

/** How many providers the matching pools could start now. A pool's `room` is its remaining capacity. */
export function poolCapacity({ pools = [] }: Pick<JobFunnel, 'pools'>): number {
  return pools.reduce((sum, { room, problem }) => sum + (problem === undefined ? room : 0), 0)
}

/** Why some providers did not receive the offer. */
export function restrictionLines({ outcome }: Pick<JobView, 'outcome'>): string[] {
  const restriction = outcome?.restriction
  return restriction === undefined ? [] : [`  ${plain(restriction)}`]
}

/**
 * Advice for failures that refusals do not explain: no provider received the offer or responded, or too few bid. Empty
 * otherwise. `alternativeAdvice` is advice about other regions or GPUs, which takes precedence over the general advice.
 */
export function funnelAdvice(
  { seen, matched, asked, answered, bids, couldShare, backfillMs, refusals, pools = [] }: JobFunnel,
  nodes: number,
  alternativeAdvice = ''
): string {
  const flag = maxTimeFlag(backfillMs)
  if (flag !== '') return `idle capacity is reserved for a larger job (see \`swarm queue\`); ${flag} would start now`
  const busy = refusals.find(({ code }) => code === RefusalCode.busy)?.count ?? 0
  if (pools.some(({ problem }) => problem !== undefined))
    return "the pool's owner sees its state in `swarm status`; --wait 1h keeps trying"
  const startable = poolCapacity({ pools })
  if (startable > 0 && bids + busy + startable < nodes)
    return `the job needs ${nodes} providers, but there are at most ${bids + busy + startable}, including those that pools can start; lower --nodes`
  if (startable > 0) return 'queue the job with --wait 1h to give the pool more time'
  const fitting = Math.max(matched, bids + busy)
  if (couldShare === true && fitting < nodes)
    return `the job needs ${nodes} providers, but only ${fitting} would fit even when idle; relax its requirements, or lower --nodes`
  if (couldShare === true && bids < nodes)
    return 'without --memory, a job needs a provider with no other CPU job or service; queue it with --wait 1h, or give all these jobs --memory to share a machine that has the full sandbox'
  if (bids > 0) return bids < nodes ? `${count(bids, 'provider')} bid, but the job needs ${nodes}; lower --nodes` : ''
  if (alternativeAdvice !== '') return alternativeAdvice
  if (seen === 0 && answered > 0)
    return `no provider was found: the ${count(answered, 'connected node')} that answered had nothing to offer. Offer a machine with \`swarm start\`; \`swarm peers\` shows this node's connections`
  if (seen === 0 && asked === 0)
    return "no provider was found. `swarm providers` lists providers in all regions (--region searches only one), and `swarm peers` shows this node's connections. Join a network with SWARM_BOOTSTRAP, or offer a machine with `swarm start`"
  if (asked > 0 && answered === 0)
    return `none of the ${matched > 0 ? 'providers' : 'nodes that were asked'} answered in time; \`swarm machines\` shows who is offline, and --wait 1h waits for them`
  if (matched === 0 && answered === 0)
    return 'relax the requirements (--gpus, --cpus, --memory, --region, --max-price); `swarm providers` lists what is available'
  return ''
}

/** Replaces `funnelAdvice` for a job with `--total-gpus` that found providers, but too few GPUs. */
export function totalAdvice(view: Pick<JobView, 'totalGpus' | 'funnel' | 'outcome'>): string | undefined {
  const { totalGpus, funnel, outcome } = view
  if (totalGpus === undefined) return undefined
  if (poolCapacity(funnel) > 0) return 'pools start no providers for --total-gpus; use --nodes and --gpus'
  const isBusy = funnel.refusals.some(({ code }) => code === RefusalCode.busy)
  return outcome?.reasonCode === ReasonCode.tooFewGpus || (funnel.bids > 0 && !isBusy)
    ? "lower --total-gpus, or --cpus and --memory, which must fit one GPU's share; `swarm providers` lists what is available"
    : undefined
}
