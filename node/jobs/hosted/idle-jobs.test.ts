import test from 'ava'
import type { Requirements } from '../../../protocol/messages/messages.ts'
import { Bench } from '../../../protocol/provider/_bench.ts'
import { alice, commitOf, gpu, named, NEEDS, SETTINGS } from '../../../protocol/provider/_fixtures.ts'
import { MINUTE_MS } from '../../core/text/duration.ts'
import { IdleJobs } from './idle-jobs.ts'

interface Case {
  /** Users with one GPU each, and for how many minutes it has been idle at the start. Default: a is idle, b is busy. */
  idle?: Record<string, number | undefined>
  /** Changes the needs of a's job. */
  needs?: Partial<Requirements>
  /** Default: c waits for one GPU all the time. */
  waiter?: { user?: string; gpus?: number; untilMinute?: number; leavesClaim?: boolean }
  /** The minute in which a uses its GPU. */
  busyAt?: number
  isOff?: boolean
}

const jobOf = (user: string): string => named('job', user).job

/** Runs for 40 minutes with a limit of 30, and returns who is warned and ended in which minute. */
function run({ idle = { a: 0, b: undefined }, needs, waiter = {}, busyAt, isOff = false }: Case): string[] {
  const users = Object.keys(idle)
  const bench = new Bench(alice, { ...SETTINGS, units: users.map((user) => gpu(user)), friends: ['c'] })
  for (const user of users) {
    bench.job = jobOf(user)
    const grant = bench.granted(named('job', user), user)
    bench.prepared().hear(user, commitOf([grant], { job: bench.job }))
    bench.report({ type: 'workReady', ...bench.about() })
  }
  const { user = 'c', gpus = 1, untilMinute = Infinity, leavesClaim = false } = waiter
  const wanted = { ...NEEDS, gpus: gpus === 0 ? undefined : { ...NEEDS.gpus!, count: gpus } }
  const fields = { attempt: 1, name: '', needs: wanted, addrs: [], oneIn: 0, waits: true }
  bench.hear(user, { type: 'jobOffer', ...fields, ...named('next', user) })

  const state = structuredClone(bench.state)
  for (const row of Object.values(state.table.leases)) if (row.requester === 'a') row.needs = { ...row.needs, ...needs }
  const queue = state.live.queue
  const happened: string[] = []
  let minute = 0
  const userOf = (job: string | undefined): string => users.find((each) => jobOf(each) === job) ?? ''
  const idleMinutes = (each: string): number => {
    if (each === 'a' && busyAt !== undefined && minute >= busyAt) return minute - busyAt
    return idle[each] === undefined ? 0 : idle[each] + minute
  }
  const jobs = new IdleJobs({
    self: alice,
    clock: { monoMs: () => minute * MINUTE_MS, wallMs: () => minute * MINUTE_MS },
    config: { endIdleMs: isOff ? undefined : 30 * MINUTE_MS },
    interpreter: {
      state: { provider: state },
      input(input) {
        if (input.type !== 'command' || input.command.type !== 'endLeases') return
        happened.push(`${minute}: end ${userOf(input.command.job)}`)
        delete state.table.leases[`${input.command.job}/1`]
      }
    },
    hosting: {
      work: {
        lease: (job) => ({
          usage: { idleMs: () => idleMinutes(userOf(job)) * MINUTE_MS },
          program: {
            async say(line) {
              if (line.includes('unless')) happened.push(`${minute}: warn ${userOf(job)}`)
            }
          }
        })
      }
    }
  })
  for (; minute <= 40; minute++) {
    const askedMono = Math.min(minute, untilMinute) * MINUTE_MS
    const turn = { queuedAt: 0, sinceAt: 0, inUse: 0, claimInMs: 0, withdrawsClaim: true }
    if (queue !== undefined)
      state.live.queue = {
        ...queue,
        claims: leavesClaim ? queue.waiting.map((entry) => ({ ...entry, askedMono, turn })) : [],
        waiting: minute > untilMinute ? [] : queue.waiting.map((entry) => ({ ...entry, askedMono }))
      }
    jobs.check()
  }
  jobs.close()
  return happened
}

const CASES: Array<[title: string, given: Case, expected: string[]]> = [
  ['an idle job is warned, then ended', {}, ['25: warn a', '30: end a']],
  ['a job that has been idle for hours still gets its notice', { idle: { a: 600 } }, ['0: warn a', '5: end a']],
  ['only the longest idle job ends', { idle: { a: 60, b: 90 } }, ['0: warn b', '5: end b']],
  [
    'two jobs end for one that needs both GPUs',
    { idle: { a: 60, b: 10 }, waiter: { gpus: 2 } },
    ['15: warn b', '15: warn a', '20: end b', '20: end a']
  ],
  ['a job that uses its GPU after the warning stays', { busyAt: 28 }, ['25: warn a']],
  ['a job stays if the other stops waiting', { waiter: { untilMinute: 28 } }, ['25: warn a']],
  [
    "a job stays if the other's requester is away, though its reservation holds",
    { waiter: { untilMinute: 27, leavesClaim: true } },
    ['25: warn a']
  ],
  ['nothing ends by default', { isOff: true }, []],
  ['nothing ends while nobody waits', { waiter: { untilMinute: -1 } }, []],
  ["nothing ends for its own user's job", { waiter: { user: 'a' } }, []],
  ['nothing ends for a job without GPUs', { waiter: { gpus: 0 } }, []],
  ['nothing ends for a job that would still not fit', { waiter: { gpus: 2 } }, []],
  ['a replica stays', { needs: { isService: true } }, []],
  ["a map's worker stays", { needs: { divisible: true } }, []],
  ['a member of a multi-node job stays', { needs: { nodes: 2 } }, []],
  ['a job that may grow stays', { needs: { maxNodes: 2 } }, []]
]

for (const [title, given, expected] of CASES) test(title, (t) => void t.deepEqual(run(given), expected))
