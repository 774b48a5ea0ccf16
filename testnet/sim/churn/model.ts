/**
 * Named churn models with their sources. Values taken from a secondary source are marked "as reported". A population
 * has a fixed number of slots, each of which holds one node at a time.
 */
import type { Distribution } from '../math/distribution.ts'
import { exponential, hyperexponential, lognormal, pareto, scaled, weibull } from '../math/distribution.ts'
import { GANG4_FIT, fitMeanAndMedian, V100_FIT, V100_ZONES } from './spot.ts'

export const HOUR_MS = 3_600_000
export const DAY_MS = 24 * HOUR_MS

/** Nodes that behave alike. */
export interface ChurnClass {
  name: string
  /** This class's fraction of the nodes that are online at any moment (not of all nodes ever seen). */
  share: number
  /** Lengths of sessions in ms. A class without them is always online. */
  on?: Distribution
  /** Times between sessions in ms. */
  off?: Distribution
  /** The probability that a node returns with the same identity. Otherwise a new node takes its slot. */
  returns: number
  /** The probability that a session ends in a crash rather than a graceful shutdown. */
  crashes: number
  /** Causes of crashes, with how often each was counted. */
  causes?: ReadonlyArray<readonly [cause: string, count: number]>
}

/** A failure domain: while it is down, all its nodes are offline. Times are in ms. */
export interface Domain {
  up: Distribution
  down: Distribution
}

/** A failure domain with a name. */
export interface Zone extends Domain {
  name: string
}

/** A model of how nodes join and leave. */
export interface ChurnModel {
  name: string
  source: string
  classes: ChurnClass[]
  /** Failure domains over which the nodes are spread evenly. */
  zones?: Zone[]
  /** An alternative to zones: each group of `size` consecutive slots fails and recovers together. */
  gang?: Domain & { size: number }
}

const hours = (distribution: Distribution): Distribution => scaled(distribution, HOUR_MS)
const minutes = (distribution: Distribution): Distribution => scaled(distribution, 60_000)

/**
 * The 419 interruptions of Llama 3's training, by cause, with the counts from the paper's table. The last five names
 * are "as reported".
 */
export const LLAMA3_CAUSES: ReadonlyArray<readonly [cause: string, count: number]> = [
  ['gpu', 148],
  ['hbm3', 72],
  ['software', 54],
  ['network', 35],
  ['host maintenance', 32],
  ['gpu sram', 19],
  ['gpu system processor', 17],
  ['nic', 7],
  ['nccl', 7],
  ['silent data corruption', 6],
  ['gpu thermal', 6],
  ['ssd', 3],
  ['power supply', 3],
  ['server chassis', 2],
  ['i/o expansion board', 2],
  ['dependency', 2],
  ['cpu', 2],
  ['system memory', 2]
]

/** A model of hosts that fail and return after a repair. */
function hostFailureModel(
  name: string,
  source: string,
  perThousandNodeDays: number,
  extraFields: Pick<ChurnClass, 'causes'> = {}
): ChurnModel {
  const on = scaled(exponential(1000 / perThousandNodeDays), DAY_MS)
  // These clusters replace a failed host within minutes, so a job's cost comes from the failure and not from the repair
  // time.
  const off = minutes(exponential(3))
  return { name, source, classes: [{ name: 'host', share: 1, on, off, returns: 1, crashes: 1, ...extraFields }] }
}

/**
 * An IPFS model: a `stable` fraction of nodes never leaves, and the rest have the session lengths from ProbeLab's RFM2
 * report.
 */
function ipfsModel(name: string, stable: number, talkFinding: string): ChurnModel {
  return {
    name,
    source: `ProbeLab's talk at IETF 118 (${talkFinding}) and RFM2 (sessions of the others: half up to 2 h, four fifths up to 8 h)`,
    classes: [
      { name: 'stable', share: stable, returns: 1, crashes: 0 },
      {
        name: 'churny',
        share: 1 - stable,
        on: hours(weibull(0.608, 3.66)),
        off: hours(weibull(0.6, 4)),
        returns: 0.9,
        crashes: 0.5
      }
    ]
  }
}

/** Models that a scenario can name. */
export const CHURN_MODELS: Readonly<Record<string, ChurnModel>> = Object.freeze({
  'ipfs-2022': {
    name: 'ipfs-2022',
    source:
      'ProbeLab RFM2 (sessions: half up to 2 h, four fifths up to 8 h) and RFM17 (13-16 of 20 record holders active for 36 h, which fits half always online, 90 % returning)',
    classes: [
      { name: 'stable', share: 0.5, returns: 1, crashes: 0 },
      {
        name: 'churny',
        share: 0.5,
        on: hours(weibull(0.608, 3.66)),
        off: hours(weibull(0.6, 4)),
        returns: 0.9,
        crashes: 0.5
      }
    ]
  },
  'ipfs-2021': ipfsModel('ipfs-2021', 0.575, '55 to 60 % of the peers online stayed in 2021'),
  'ipfs-2023': ipfsModel('ipfs-2023', 0.875, '85 to 90 % of the peers online stayed in 2023'),
  'kad-2007': {
    name: 'kad-2007',
    source: "Steiner et al., IMC'07 (as reported)",
    classes: [
      {
        name: 'peer',
        share: 1,
        on: minutes(weibull(0.615, 169.5)),
        off: minutes(weibull(0.476, 413.7)),
        returns: 0.9,
        crashes: 0.5
      }
    ]
  },
  'bt-flatout': {
    name: 'bt-flatout',
    source: "Stutzbach and Rejaie, IMC'06 (as reported)",
    classes: [
      {
        name: 'peer',
        share: 1,
        on: minutes(weibull(0.59, 41.9)),
        off: hours(exponential(4)),
        returns: 0.5,
        crashes: 0.5
      }
    ]
  },
  'aws-spot-v100': {
    name: 'aws-spot-v100',
    source:
      "SkyPilot spot traces, NSDI'24: V100 availability, 45 days; each of 9 zones with its own mean and median time up and mean time down, in the two phases of the pooled fit",
    classes: [
      {
        name: 'host',
        share: 1,
        on: scaled(exponential(1000 / 6.5), DAY_MS),
        off: minutes(exponential(10)),
        returns: 1,
        crashes: 1
      }
    ],
    zones: V100_ZONES.map(({ name, upMean, upMedian, downMean }) => ({
      name,
      up: hours(fitMeanAndMedian(upMean, upMedian)),
      down: scaled(V100_FIT.down, (downMean / V100_FIT.down.mean) * HOUR_MS)
    }))
  },
  'aws-spot-gang4': {
    name: 'aws-spot-gang4',
    source:
      "SkyPilot spot traces, NSDI'24: two-phase fits of the preemption of gangs of 4 V100 hosts, one process for each gang",
    classes: [{ name: 'host', share: 1, returns: 1, crashes: 1 }],
    gang: { size: 4, up: hours(GANG4_FIT.up), down: hours(GANG4_FIT.down) }
  },
  'llama3-h100': hostFailureModel(
    'llama3-h100',
    'Llama 3 405B: 419 unexpected interruptions of 2,048 hosts in 54 days, 3.79 per 1,000 node-days',
    3.79,
    { causes: LLAMA3_CAUSES }
  ),
  rsc1: hostFailureModel('rsc1', "Meta RSC-1, HPCA'25, arXiv 2410.21680: 6.50 per 1,000 node-days (as reported)", 6.5),
  rsc2: hostFailureModel('rsc2', "Meta RSC-2, HPCA'25, arXiv 2410.21680: 2.34 per 1,000 node-days (as reported)", 2.34)
})

/**
 * A single-class model with any two distributions, in ms.
 * @throws RangeError if a distribution has no finite mean
 */
export function plainModel(on: Distribution, off: Distribution, options: Partial<ChurnClass> = {}): ChurnModel {
  for (const { name, mean } of [on, off])
    if (!Number.isFinite(mean))
      throw new RangeError(`${name}: its mean is ${mean}; choose parameters with a lighter tail`)
  return {
    name: `${on.name} on, ${off.name} off`,
    source: 'free parameters',
    classes: [{ name: 'node', share: 1, returns: 1, crashes: 0.5, ...options, on, off }]
  }
}

/** Distributions that a scenario can name. Parameters that are times are in ms. */
export const DISTRIBUTIONS = Object.freeze({
  exponential,
  weibull,
  lognormal,
  pareto,
  hyperexponential
})
