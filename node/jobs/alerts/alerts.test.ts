import test from 'ava'
import type { JobView } from '../job.ts'
import type { AlertView, NodeStatus } from '../node.ts'
import type { AlertFacts } from './rules.ts'
import { Alerts } from './watch.ts'

const MINUTE_MS = 60_000
const DAY_MS = 86_400_000

interface Change {
  status?: object
  settings?: object
  rest?: Partial<AlertFacts>
}

/** Of a node where all is well. */
function factsOf({ status = {}, settings = {}, rest = {} }: Change = {}): AlertFacts {
  const provider = { settings: { offering: true, diskMib: 1e6, ...settings }, leases: [] }
  const whole = { startedAt: 0, dataDir: '/data', provider, ...status } as unknown as NodeStatus
  return {
    nowAt: 1000,
    status: whole,
    usage: [],
    jobs: [],
    idle: [],
    hosted: [],
    missed: { jobs: 0, bestMicro: 0 },
    ...rest
  }
}

function watch() {
  const events: string[] = []
  const rules = new Set<string>()
  const gauge = { reset: () => rules.clear(), set: ({ rule }: { rule: string }) => void rules.add(rule) }
  const alerts = new Alerts({
    emit: ({ event, rule }) => void events.push(`${event} ${String(rule)}`),
    gauge: gauge as never
  })
  const look = (change?: Change): readonly AlertView[] => {
    alerts.look(factsOf(change))
    return alerts.views
  }
  return { look, events, rules }
}

const failed = (job: string) =>
  ({
    job,
    name: 'train',
    endedAt: 900,
    members: [{ peer: 'p', name: 'bob' }],
    outcome: { cause: 'provider-lost', peer: 'p' }
  }) as unknown as JobView
const cpu = { unit: 'cpu', model: 'cpu', mean: {}, peak: {} }

test('a node where all is well says nothing, and each rule finds its fault', (t) => {
  const { look } = watch()
  t.deepEqual(look(), [])
  const faults: Record<string, Change> = {
    alone: { status: { joining: { alone: { forMs: 11 * MINUTE_MS, unanswered: 3 } } } },
    'gpu-failing': { settings: { withheld: [{ unit: 'g', model: 'a100', reason: 'it computes something else' }] } },
    'disk-low': { settings: { diskMib: 900 } },
    'traffic-high': { status: { limits: { trafficBytes: 100, trafficUsedBytes: 95 } } },
    'provider-fails': { rest: { jobs: [failed('j-1'), failed('j-2'), failed('j-3')] } },
    'fails-here': { rest: { hosted: [1, 2, 3].map(() => ({ cause: 'runtime-failed', endedAt: 900 })) as never } },
    'job-waits': { rest: { nowAt: DAY_MS, jobs: [{ ...failed('j-1'), waiting: {}, submittedAt: 0 } as never] } },
    'gpus-idle': { rest: { idle: [{ job: failed('j-1'), idle: {} as never }] } },
    'claim-due': { rest: { wallet: { claimDue: '2.00 USD is not claimed yet' } } },
    'nobody-comes': { rest: { nowAt: 8 * DAY_MS } },
    'newer-version': { status: { installed: { newer: '0.3.0' } } }
  }
  for (const [rule, change] of Object.entries(faults))
    t.deepEqual(
      look(change).map((alert) => alert.rule),
      [rule]
    )
  t.deepEqual(
    look({ settings: { withheld: [{ unit: 'g', model: 'a100', reason: 'its owner is using it', ownUse: 'a game' }] } }),
    []
  )
  t.deepEqual(look({ rest: { jobs: [failed('j-1'), failed('j-2')] } }), [], 'two failures may be an accident')
})

test('a fault that may pass is told when it has lasted, once, and so is its end', (t) => {
  const { look, events, rules } = watch()
  const hot = (nowAt: number, temperatureC = 91): Change => ({
    rest: { nowAt, usage: [{ ...cpu, unit: 'g', now: { temperatureC } }] }
  })
  t.deepEqual(look(hot(1000)), [])
  t.deepEqual(look(hot(1000 + MINUTE_MS, 60)), [])
  for (const minute of [2, 3, 4, 5]) look(hot(minute * MINUTE_MS))
  t.like(look(hot(6 * MINUTE_MS))[0], { rule: 'gpu-hot', severity: 'warning', sinceAt: 2 * MINUTE_MS })
  t.deepEqual([...rules], ['gpu-hot'])
  t.deepEqual(events, ['alert:raised gpu-hot'])
  look(hot(7 * MINUTE_MS, 60))
  t.deepEqual([events.at(-1), rules.size], ['alert:ended gpu-hot', 0])
})

test("a wallet's problems are reported once a retry has not solved them", (t) => {
  const { look } = watch()
  const wallet = {
    failing: 'the RPC endpoint is unreachable',
    lowGas: 'the wallet needs ETH',
    noBids: 'jobs are refused'
  }
  t.deepEqual(look({ rest: { nowAt: 0, wallet } }), [])
  t.like(look({ rest: { nowAt: MINUTE_MS, wallet } }), [{ rule: 'chain-unreadable' }])
  t.like(look({ rest: { nowAt: 15 * MINUTE_MS, wallet } }).slice(1), [{ rule: 'wallet-fails' }, { rule: 'gas-low' }])
})
