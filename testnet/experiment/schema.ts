/**
 * The schema of scenario files. `read.ts` validates files against it, and `npm run gen` generates
 * `scenario.schema.json` from it for editors. A field's error message lists the accepted values, and its description
 * gives the meaning and default.
 */
import * as z from 'zod'
import { CHURN_MODELS } from '../sim/churn/model.ts'
import { REGIONS } from '../sim/net/latency.ts'
import { KAD_NETWORKS, type KadNetworkName } from '../sim/scenario/kad-networks.ts'
import { NATS } from '../sim/scenario/scenario.ts'
import { distribution, map, number, oneOf, fraction, path, rate, size, text, time, integer } from './fields.ts'
import { parseFraction as partOf } from './units.ts'
import { FIELDS } from './job-trace/columns.ts'
import { DATE_ORDERS } from './job-trace/dates.ts'
import { DECIMAL_MARKS } from './job-trace/numbers.ts'

/** The version of the format that this program reads and writes. */
export const SCENARIO_FORMAT = 'swarm-scenario/1'

const CHURN_MODEL_NAMES = Object.keys(CHURN_MODELS)
const CHURN_STRING_HINT = `none, ${CHURN_MODEL_NAMES.join(', ')}, trace:FILE or schedule:FILE`
const CHURN_HINT = `${CHURN_STRING_HINT}, or a map like {model: ipfs-2022, scale: 0.5} or {on: "weibull(0.608, 3.66h)", off: "exponential(4h)"}`
const NAME_HINT = '1 to 64 letters, digits, dots, dashes or underscores'
const REGION_HINT = `${REGIONS.join(', ')}, or the number of a matrix's row`
const POPULATION_HINT = 'a number of nodes, or a list of classes like [{class: peer, count: 1000, churn: ipfs-2022}]'

const churnText = z
  .string({ error: CHURN_HINT })
  .refine((input) => input === 'none' || CHURN_MODEL_NAMES.includes(input) || /^(trace|schedule):./.test(input), {
    error: CHURN_HINT
  })
const churnMap = map({
  model: z
    .string({ error: CHURN_STRING_HINT })
    .refine((input) => CHURN_MODEL_NAMES.includes(input) || /^trace:./.test(input), {
      error: CHURN_MODEL_NAMES.join(', ')
    })
    .optional()
    .describe('A named model. Without it, `on` and `off` are needed.'),
  scale: number(0.001, 1000)
    .optional()
    .describe('Makes every session and every absence this many times as long. Default: 1.'),
  on: distribution().optional().describe('Lengths of sessions.'),
  off: distribution().optional().describe('Times between sessions.'),
  stable: fraction().optional().describe('Part of the nodes online that never leaves. Default: 0.'),
  returns: fraction().optional().describe('Chance that a node returns with the same identity. Default: 1.'),
  crashes: fraction().optional().describe('Chance that a session ends with a crash. Default: 0.5.')
}).refine(
  ({ model, on, off }) => (model === undefined) === (on !== undefined) && (on === undefined) === (off === undefined),
  { error: 'either model, or both on and off' }
)
const churn = z.union([churnText, churnMap], { error: CHURN_HINT })

const bandwidth = z.union([rate(), map({ up: rate(), down: rate() })], {
  error: 'a rate like 50Mbit, unlimited, or a map like {up: 10Mbit, down: 50Mbit}'
})
const region = z.union([oneOf(REGIONS), integer(0, 255)], { error: REGION_HINT })

const NAT_HINT = `${NATS.join(', ')}, or a mix like {public: 10%, easy: 60%, hard: 20%, blocked: 10%}`
const natMix = map({ public: fraction(), easy: fraction(), hard: fraction(), blocked: fraction() })
  .partial()
  .refine((mix) => Math.abs(NATS.reduce((sum, nat) => sum + partOf(mix[nat] ?? 0), 0) - 1) < 1e-6, {
    error: 'parts that are 100% together'
  })

const nodeClass = map({
  class: text('a name').describe('Names the class.'),
  count: integer(1, 2_000_000).describe('Number of nodes.'),
  gpu: text('GPUs like A100:80GB:1')
    .optional()
    .describe('GPUs that each node offers, like A100:80GB:2 (name, memory, number). Default: none.'),
  price: number(0, 1e6).optional().describe('Price of a GPU hour in credits. Default: 1.'),
  bandwidth: bandwidth.optional().describe("Bandwidth of each node's line. Default: unlimited."),
  region: region.optional().describe("Where the nodes are. Default: drawn by the regions' weights."),
  nat: z
    .union([oneOf([...NATS, 'relay']), natMix], { error: NAT_HINT })
    .optional()
    .describe(
      'The router in front of the nodes. easy: it can be punched; hard: it shows every peer another port; blocked: it lets no UDP out; relay: the same as easy. Default: public, which is none.'
    ),
  relays: z
    .union([rate(), z.literal('none')], { error: 'a rate like 20Mbit, or none' })
    .optional()
    .describe('What each public node passes on at most for nodes behind routers. Default: 20Mbit.'),
  churn: churn.optional().describe("How the nodes come and go. Default: the scenario's churn.")
})

const jitter = number(0, 2)
  .optional()
  .describe(
    'Each delay is multiplied by a random factor. This is the standard deviation of its logarithm. Default: 0.1.'
  )
const latency = z.union(
  [
    z.literal('regions8'),
    z.discriminatedUnion(
      'type',
      [
        map({ type: z.literal('regions8'), jitter }),
        map({ type: z.literal('constant'), delay: time('1ms', '1h') }),
        map({ type: z.literal('uniform'), least: time('1ms', '1h'), most: time('1ms', '1h') }),
        map({ type: z.literal('coordinates'), file: path(), jitter }),
        map({
          type: z.literal('matrix'),
          file: path(),
          unit: oneOf(['ms', 's']).optional().describe('Unit of the figures in the file. Default: ms.'),
          of: oneOf(['one-way', 'rtt'])
            .optional()
            .describe('What the figures are. Of an rtt, half is taken. Default: one-way.'),
          jitter
        })
      ],
      { error: 'a map with type: regions8, constant, uniform, coordinates or matrix' }
    )
  ],
  { error: 'regions8, or a map with type: regions8, constant, uniform, coordinates or matrix' }
)

const kad = map({
  like: oneOf(Object.keys(KAD_NETWORKS) as [KadNetworkName, ...KadNetworkName[]]).describe(
    'A network whose look-ups, tables and times of peers are taken. The other fields change single values. Default: js-libp2p, whose peers answer within a round trip.'
  ),
  resiliency: z
    .union([integer(1, 256), z.literal('all')], { error: 'a whole number from 1 to 256, or all' })
    .describe(
      'How many of the closest peers have to answer before a look-up asks the rest of the k closest and ends. With all, it goes on until the k closest have answered. Default: all, as in js-libp2p; go-libp2p has 3.'
    ),
  k: integer(1, 256).describe("Size of a bucket, and of a look-up's result. Default: 20."),
  alpha: integer(1, 64).describe('Parallel requests of one look-up. Default: 10.'),
  timeout: time('1ms', '10m').describe('How long a request waits for a peer that does not answer. Default: 10s.'),
  dialLimit: time('1ms', '10m').describe(
    'How long a peer that does not answer is tried at most, with the measured times of a network. go-libp2p gives up after 15s, and did after 60s until September 2021. Default: as measured.'
  ),
  lookupTimeout: time('1ms', '1h').describe('How long a look-up may take. Default: 180s.'),
  request: size().describe('Size of a request. Default: 80B.'),
  answer: size().describe('Size of an answer. Default: 1.6kB.')
}).partial()

const gossip = map({
  d: integer(1, 64).describe('Peers that a node wants in its mesh. Default: 6.'),
  dLow: integer(0, 64).describe('A node adds peers to its mesh if it has fewer. Default: 4.'),
  dHigh: integer(1, 128).describe('A node removes peers from its mesh if it has more. Default: 12.'),
  dLazy: integer(0, 64).describe(
    'Fewest peers outside the mesh that a heartbeat tells of recent messages. Default: 6.'
  ),
  dOut: integer(0, 64).describe('Fewest mesh peers to which the node itself opened the connection. Default: 2.'),
  factor: fraction().describe(
    'Part of the peers outside the mesh that a heartbeat tells of recent messages, if that is more than dLazy. Default: 0.25.'
  ),
  heartbeat: time('10ms', '10m').describe('Time between two heartbeats of GossipSub. Default: 1s.'),
  history: integer(1, 100).describe('For how many heartbeats a message is kept. Default: 5.'),
  historyGossip: integer(0, 100).describe('For how many heartbeats peers are told of a message. Default: 3.'),
  pruneBackoff: time('1s', '1h').describe(
    'How long a peer that was removed from a mesh stays out of it. Default: 60s.'
  ),
  seen: time('1s', '1h').describe('How long a node remembers that it has seen a message. Default: 120s.'),
  idontwant: z
    .union([size(), z.literal('never')], { error: 'a size like 512B, or never' })
    .describe(
      'Receivers of a message of at least this size tell their mesh that they have it (IDONTWANT). Default: 512B.'
    ),
  floodPublish: z
    .boolean({ error: 'true or false' })
    .describe(
      'A publisher sends to all its connections, and not only to its mesh. Default: true, or false if the scenario has jobs.'
    ),
  validation: time('0ms', '1m').describe('How long a node validates a message before it forwards it. Default: 0ms.'),
  dials: integer(1, 100).describe('Connections that a node opens. Default: 10.'),
  links: integer(2, 250).describe('Most connections that a node has. Default: 32.')
}).partial()

const jobNodeCount = z.union([integer(1, 10_000), map({ least: integer(1, 10_000), most: integer(1, 10_000) })], {
  error: 'a whole number of nodes, or a map like {least: 1, most: 8}'
})

const FAMILIES_HINT = 'a number of families, or a list like [{name: resnet, speeds: {K80: 0.1, V100: 1}}]'
const family = map({
  name: text('a name'),
  speeds: z.record(z.string(), number(0.001, 1_000), {
    error: 'a map of GPUs to speeds, like {K80: 0.1, V100: 1}'
  })
})
const speeds = map({
  families: z
    .union([integer(1, 10_000), z.array(family, { error: FAMILIES_HINT }).min(1, { error: FAMILIES_HINT })], {
      error: FAMILIES_HINT
    })
    .describe(
      'Programs of one family do the same kind of work. Their speeds are drawn, or listed by GPU: 1 is that of a V100 by its data sheet, and GPUs that are not listed have the speed of theirs.'
    ),
  providers: number(0, 2)
    .optional()
    .describe(
      'How much providers with the same GPU differ: the standard deviation of the logarithm of their speed. Default: 0.3.'
    ),
  learn: z
    .boolean({ error: 'true or false' })
    .optional()
    .describe('Requesters learn from runs. With false they go by data sheets alone. Default: true.')
})

const jobTrace = z.union(
  [
    path(),
    map({
      file: path(),
      from: time('0ms')
        .optional()
        .describe('The time in the trace at which the run begins. Dates count from the first job. Default: 0s.'),
      scale: number(0.00001, 1000)
        .optional()
        .describe('Multiplies the arrival times, durations and time limits. Default: 1.'),
      columns: map(Object.fromEntries(FIELDS.map((field) => [field, text('a heading, or none').optional()])))
        .optional()
        .describe('The headings of columns that are not found by their usual names.'),
      dates: oneOf([...DATE_ORDERS, 'spreadsheet'])
        .optional()
        .describe('How to read dates like 02/03/2026. With spreadsheet, numbers like 46083.5 are dates in days.'),
      decimal: oneOf(DECIMAL_MARKS)
        .optional()
        .describe('The mark before decimals, which decides whether 3,600 and 3.600 mean 3.6 or 3600.')
    })
  ],
  { error: 'a path, or a map like {file: jobs.csv, from: 30d}' }
)

const workload = map({
  lookups: map({
    every: time('1ms', '1000d', ['never']).describe(
      'Mean time between two look-ups of one node. With never, only a workload module makes look-ups.'
    )
  }).optional(),
  records: map({
    count: integer(1, 10_000_000).describe('Number of provider records.'),
    validity: time('1s').optional().describe('How long a record is valid. Default: 48h, as in js-libp2p.'),
    republish: time('1s', '1000d', ['never'])
      .optional()
      .describe('How often a record is published again. Default: never.'),
    probe: time('1s').optional().describe('How often each record is looked up. Default: 1h.'),
    workers: integer(1, 10_000)
      .optional()
      .describe(
        'All records come from one node, which publishes this many at a time and remembers its connections. Default: each comes from a random node.'
      )
  }).optional(),
  gossip: map({
    every: time().describe('Mean time between two messages of all nodes together.'),
    size: size().optional().describe('Size of a message. Default: 1kB.')
  }).optional(),
  jobs: map({
    every: time().optional().describe('Mean time between two jobs of all requesters together.'),
    trace: jobTrace
      .optional()
      .describe('File with jobs: CSV, the Standard Workload Format, or one arrival time per line.'),
    nodes: jobNodeCount.optional().describe('Providers that a job needs. Default: 1.'),
    gpus: integer(1, 64).optional().describe('GPUs that a job needs on each provider. Default: 1.'),
    totalGpus: integer(1, 1_024).optional().describe('As `swarm run --total-gpus`, instead of nodes and gpus.'),
    wait: time('0ms').optional().describe('How long a job waits for busy providers. Default: the whole run.'),
    ray: z
      .boolean({ error: 'true or false' })
      .optional()
      .describe('Jobs start Ray, which takes about 4 s. Default: true.'),
    prefer: oneOf(['fast', 'cheap']).optional().describe('As `swarm run --prefer`. Default: fast.'),
    bids: integer(1, 1_000)
      .optional()
      .describe('Bids that a job waits for, up to 3 s, before they are ranked. Default: the first few, at most 10.'),
    scheduler: oneOf(['swarm', 'fifo', 'easy'])
      .optional()
      .describe(
        'Swarm, or a central scheduler as a baseline: first in, first out, or EASY backfilling. Default: swarm.'
      ),
    discovery: oneOf(['kademlia', 'ideal'])
      .optional()
      .describe(
        'How nodes find the holders of adverts. ideal: they know them, which is cheaper to simulate. Default: kademlia.'
      ),
    duration: z
      .union([time(), map({ mean: time(), shape: oneOf(['constant', 'exponential', 'lognormal']) })], {
        error: 'a time like 1h, or a map like {mean: 1h, shape: lognormal}'
      })
      .optional()
      .describe('How long a job runs if nothing is lost. A time alone is the same for all jobs.'),
    minNodes: fraction().optional().describe('A job goes on as long as this part of its nodes is left. Default: 100%.'),
    checkpoint: map({
      every: time().describe('Running time between two checkpoints.'),
      takes: time().optional().describe('How long a checkpoint takes. Default: 30s.'),
      restore: time().optional().describe('How long it takes to restore a checkpoint. Default: 60s.')
    })
      .optional()
      .describe('Default: no checkpoints, so that a lost job starts from the beginning.'),
    exchange: map({
      size: size().describe('Size of the data, such as that of all gradients.'),
      every: time().describe('Running time between two exchanges at speed 1.')
    })
      .optional()
      .describe(
        'Data that the members of a job exchange in a ring, over the bandwidth of their class. The program waits for it. Default: none.'
      ),
    speeds: speeds
      .optional()
      .describe('How fast programs are on each GPU and at each provider. Default: equally fast everywhere.')
  })
    .refine(({ every, trace }) => (every === undefined) !== (trace === undefined), { error: 'either every or trace' })
    .refine(({ every, duration }) => every === undefined || duration !== undefined, {
      error: 'a time like 1h',
      path: ['duration']
    })
    .optional()
})

const prices = map({
  every: time('1m').describe(
    'How often each provider looks at how long its GPUs were leased. Time while it is offline does not count.'
  ),
  step: fraction()
    .optional()
    .describe(
      'By which part it raises its price if that was more than half of the time, or else lowers it. Default: 10%.'
    ),
  least: number(0, 1e6)
    .optional()
    .describe(
      'Credits that a GPU has to earn in an hour. A provider that earns nothing stops offering at once, one that earns half as much every second time. Default: 0.'
    )
})

const at = time('0ms').describe('When it happens, from the beginning of the run.')
const faults = z.discriminatedUnion(
  'kind',
  [
    map({
      kind: z.literal('mass-leave'),
      at,
      part: fraction(),
      how: oneOf(['leave', 'crash', 'hang']).optional().describe('How the nodes go. Default: crash.'),
      back: time().optional().describe('After how long the nodes return. Default: never.')
    }),
    map({
      kind: z.literal('flash-crowd'),
      at,
      part: fraction(),
      over: time().optional().describe('Time within which the nodes arrive. Default: 1m.')
    }),
    map({ kind: z.literal('regional-outage'), at, region, for: time() }),
    map({ kind: z.literal('partition'), at, for: time(), part: fraction() }),
    map({ kind: z.literal('rolling-upgrade'), at, over: time(), down: time() })
  ],
  { error: 'kind: mass-leave, flash-crowd, regional-outage, partition or rolling-upgrade' }
)

const target = integer(0, 2 ** 31 - 1)
const adversary = z.discriminatedUnion(
  'kind',
  [
    map({
      kind: z.literal('sybil'),
      part: fraction(),
      tries: integer(1, 2 ** 31 - 1)
        .optional()
        .describe(
          'Identities that the attacker makes, of which it uses those closest to the target. Default: as many as it uses.'
        ),
      target: target.describe('Index of the record or key under attack. Default: 0.').optional()
    }),
    map({
      kind: z.literal('eclipse'),
      identities: integer(0, 100_000),
      victim: target.describe('Index of the node under attack. Default: 0.').optional()
    }),
    ...(['silent-mesh', 'liar', 'hoarder', 'double-booker'] as const).map((kind) =>
      map({ kind: z.literal(kind), part: fraction() })
    )
  ],
  { error: 'kind: sybil, eclipse, silent-mesh, liar, hoarder or double-booker' }
)

const SWEEP_VALUES_HINT = 'a list of values, like [8, 20, 40]'
const sweepValues = z
  .array(z.union([z.number(), z.string(), z.boolean()], { error: SWEEP_VALUES_HINT }), { error: SWEEP_VALUES_HINT })
  .min(1, { error: SWEEP_VALUES_HINT })

/** A complete scenario file. docs/reference/simulator/scenarios.md describes its sections. */
export const ScenarioSchema = map({
  format: z.literal(SCENARIO_FORMAT, { error: SCENARIO_FORMAT }).optional().describe('Version of the format.'),
  name: z
    .string({ error: NAME_HINT })
    .regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/, { error: NAME_HINT })
    .describe('Names the experiment.'),
  description: z.string().optional().describe('What the experiment is for. It is shown in the report.'),
  level: oneOf(['S', 'R', 'T'])
    .optional()
    .describe(
      'S: models of the network in virtual time; R: real libp2p in virtual time; T: real processes. Default: S.'
    ),
  seed: integer(0, 2 ** 32 - 1)
    .optional()
    .describe('Seed of the first replication. The next replications count up from it. Default: 1.'),
  replications: integer(1, 10_000).optional().describe('Runs of each cell if there is no --seeds. Default: 3.'),
  phases: map({
    init: time('0ms').optional().describe('The network forms, and nothing is measured. Default: 0s.'),
    transition: time('0ms').optional().describe('The workload runs, and nothing is measured. Default: 0s.'),
    measure: time('1s').describe('The workload runs and is measured.')
  }).describe('The three parts of a run.'),
  population: z
    .union([integer(1, 2_000_000), z.array(nodeClass, { error: POPULATION_HINT }).min(1, { error: POPULATION_HINT })], {
      error: POPULATION_HINT
    })
    .describe('The nodes: their number, or a list of classes.'),
  churn: churn.optional().describe('How nodes come and go if their class has no churn of its own. Default: none.'),
  diurnal: map({ period: time('1m').optional().describe('Length of a day. Default: 1d.'), depth: fraction() })
    .optional()
    .describe(
      'Sessions end more often at some times of the day than at others. The mean number of nodes stays the same. Default: no such wave.'
    ),
  network: map({
    latency: latency.optional().describe('One-way delays. Default: regions8, with a jitter of 0.1.'),
    private: z
      .boolean({ error: 'true or false' })
      .optional()
      .describe(
        'All nodes are members of a private network, and take turns in queues. Default: false, the open network.'
      ),
    loss: fraction().optional().describe('Part of all messages that is lost. Default: 0.')
  }).optional(),
  protocol: map({
    kad: kad.optional(),
    gossip: gossip.optional(),
    swarm: map({
      heartbeat: time('10ms', '1h').describe('Has no effect: leases send a heartbeat every second.')
    }).optional()
  }).optional(),
  workload: workload.describe('What the nodes do. Workloads that are not listed do not run.'),
  prices: prices.optional().describe('Providers change their prices, and may leave. Default: prices stay the same.'),
  faults: z.array(faults, { error: 'a list of faults' }).optional(),
  adversary: z.array(adversary, { error: 'a list of adversaries' }).optional(),
  modules: map({
    churn: path().optional(),
    latency: path().optional(),
    workload: path().optional(),
    ranking: path().optional(),
    observer: path().optional(),
    lookup: path().optional().describe('Chooses the peers that a look-up asks.'),
    mesh: path().optional().describe('Chooses the peers that a heartbeat of GossipSub adds and removes.')
  })
    .optional()
    .describe('TypeScript modules of your own.'),
  sweep: z
    .record(z.string(), sweepValues, { error: 'a map of fields to lists, like protocol.kad.k: [8, 20, 40]' })
    .optional()
    .describe('Fields to vary, by their path. There is a cell for each combination of values.'),
  zip: z
    .boolean({ error: 'true or false' })
    .optional()
    .describe(
      'Combine the n-th values of all lists of the sweep, instead of every value with every other. Default: false.'
    )
})

/** A scenario file's content. */
export type ScenarioFile = z.infer<typeof ScenarioSchema>
export type NodeClassFile = z.infer<typeof nodeClass>
export type ChurnFile = z.infer<typeof churn>
export type LatencyFile = z.infer<typeof latency>
export type FaultFile = z.infer<typeof faults>
export type AdversaryFile = z.infer<typeof adversary>
export type PricesFile = z.infer<typeof prices>
export type WorkloadFile = z.infer<typeof workload>

/**
 * The JSON Schema of scenario files. Editors use it if the first line of a scenario is `# yaml-language-server:
 * $schema=…`.
 */
export function scenarioJsonSchema(): unknown {
  const schema = z.toJSONSchema(ScenarioSchema, { io: 'input' }) as Record<string, unknown>
  return { $schema: schema['$schema'], title: 'Scenario of swarm-testnet sim', ...schema }
}
