/** Explains why no provider took a job, and what the user can do. */
import type { JobFunnel } from '../../../../jobs/job.ts'
import { UDP_ADVICE } from '../../../../../protocol/fit/udp.ts'
import { RefusalCode } from '../../../../../protocol/messages/messages.ts'
import { plain } from '../../format/text.ts'
import { count } from '../../format/units.ts'

/** What each refusal means, and what to do about it. `who` is this requester's peer id, for the command that allows it. */
const EXPLANATIONS: Record<RefusalCode, (who: string) => string> = {
  [RefusalCode.notAllowed]: (who) =>
    `does not accept your jobs; its owner can allow them with: swarm provider set --allow ${who}`,
  [RefusalCode.busy]: () => 'has nothing free; wait for it with --wait 10m',
  [RefusalCode.gpuModel]: () =>
    'has other GPUs or none; name more models in --gpus, as in A100,H100, or only the memory, as in 24GB..',
  [RefusalCode.gpuMemory]: () => 'has GPUs with other memory; widen the range in --gpus, as in 24GB..',
  [RefusalCode.gpuCount]: () => 'has fewer GPUs; lower the count in --gpus and raise --nodes',
  [RefusalCode.gpuCompute]: () =>
    'has GPUs that are too old or too new; lower --min-compute, or use packages that are built for them',
  [RefusalCode.driver]: () =>
    'has an older NVIDIA driver, which its owner can update; lower --min-driver or --min-cuda, or use packages for an older CUDA',
  [RefusalCode.claimed]: () => 'only claims to have GPUs, for tests; accept them with --accept-claimed',
  [RefusalCode.cpus]: () => 'has fewer CPU cores; lower --cpus',
  [RefusalCode.memory]: () => 'has less memory; lower --memory',
  [RefusalCode.region]: () => 'is in another region; leave out --region or name another one',
  [RefusalCode.price]: () => 'costs more; raise --max-price or leave it out',
  [RefusalCode.term]: () => 'does not lease for that long; lower --max-time',
  [RefusalCode.archive]: () => 'accepts only smaller archives; leave out files with .swarmignore',
  [RefusalCode.disk]: () =>
    'has too little free disk for the data sets or the image; use fewer --data, or a smaller image',
  [RefusalCode.environment]: () =>
    'does not install requirements, or not from the index that they name; leave out --requirements, or that line',
  [RefusalCode.hub]: () =>
    'fetches nothing from a model hub, or has an older version of Swarm; download the model and name its folder in --data',
  [RefusalCode.image]: () =>
    'does not run this container image: its owner allows other registries, its processor is another one, or it has an older version of Swarm',
  [RefusalCode.packages]: () =>
    'adds no packages of Debian 12: its system is older or another one, its owner wants none, or it has an older version of Swarm; leave out --apt, or run in a container image that has the programs, with --image',
  [RefusalCode.egress]: () => 'lets no job reach the internet; leave out --egress',
  [RefusalCode.versions]: () =>
    'has another version of Ray or Python or, with --requirements, another architecture; leave out --ray, --python and the version of ray in the requirements, or ask for fewer --nodes',
  [RefusalCode.udp]: () => `cannot be joined with the others, because its router keeps UDP out; ${UDP_ADVICE}`,
  [RefusalCode.noRuntime]: () => 'cannot run jobs now; its owner finds the reason with: swarm doctor',
  [RefusalCode.draining]: () =>
    'accepts no new jobs now: it is paused, outside its hours, or switched off; its owner sees which with: swarm provider',
  [RefusalCode.preempted]: () => 'gave its units to another job at the same moment; try again',
  [RefusalCode.unknown]: () => 'does not know this job',
  [RefusalCode.holdExpired]: () => 'was answered too late and no longer held its units; try again',
  [RefusalCode.superseded]: () => 'has seen a newer attempt of this job',
  [RefusalCode.notMember]: () => 'is not a member of this job',
  [RefusalCode.badRequest]: () => 'did not understand the offer; it may run another version of Swarm'
}

/**
 * The funnel as one line: `5 seen → 3 match → 3 asked → 2 answered → 1 bid`. If enough providers answered the offer by gossip
 * before the search found any, the line is `3 answered the gossip → 3 bids`.
 */
export function funnelLine({ seen, matched, asked, answered, bids }: JobFunnel): string {
  if (seen === 0 && asked === 0 && answered > 0) return `${answered} answered the gossip → ${count(bids, 'bid')}`
  return `${seen} seen → ${matched} match → ${asked} asked → ${answered} answered → ${count(bids, 'bid')}`
}

/** What a search for providers saw. It finds only adverts, and a provider that takes no jobs has none. */
export function searchLine({ seen, matched }: Pick<JobFunnel, 'seen' | 'matched'>, connected: number): string {
  if (seen > 0 || connected === 0) return `${count(seen, 'provider')} seen, ${matched} match`
  return `connected to ${count(connected, 'node')}, but no machine is offered now; a provider that is paused or outside its hours is not listed`
}

/** One line for each kind of refusal, the most frequent first. */
export function refusalLines({ refusals }: Pick<JobFunnel, 'refusals'>, who: string): string[] {
  return refusals
    .toSorted((a, b) => b.count - a.count)
    .map(({ code, count: times, example }) => {
      const text = Object.hasOwn(EXPLANATIONS, code) ? EXPLANATIONS[code as RefusalCode](who) : 'refused'
      return `${times} × ${code}: ${text}${example === '' ? '' : `  (${plain(example)})`}`
    })
}

/**
 * What to try if the refusals do not tell, because no provider got that far or too few bid. Empty otherwise.
 * @param elsewhere advice about other regions or GPUs, which goes before the general one
 */
export function funnelAdvice(
  { seen, matched, asked, answered, bids }: JobFunnel,
  nodes: number,
  elsewhere = ''
): string {
  if (bids > 0)
    return bids < nodes ? `${count(bids, 'provider')} would take the job, and it needs ${nodes}; lower --nodes` : ''
  if (elsewhere !== '') return elsewhere
  if (seen === 0 && answered > 0)
    return `no provider was found: the ${count(answered, 'connected node')} that answered offered nothing. Offer a machine with \`swarm start\`; \`swarm peers\` shows the connections of this node`
  if (seen === 0 && asked === 0)
    return 'no provider was found. `swarm providers` lists those of all regions (with --region only one is searched), `swarm peers` shows the connections of this node. Join a network with SWARM_BOOTSTRAP, or offer a machine with `swarm start`'
  if (asked > 0 && answered === 0)
    return `none of the ${matched > 0 ? 'providers' : 'nodes that were asked'} answered in time; \`swarm peers\` shows the connections of this node`
  if (matched === 0 && answered === 0)
    return 'ask for less (--gpus, --cpus, --memory, --region, --max-price); `swarm providers` lists what there is'
  return ''
}
