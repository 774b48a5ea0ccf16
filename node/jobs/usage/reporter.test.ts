import test from 'ava'
import type { HostedJob } from '../hosted/hosted-jobs.ts'
import { UsageReporter, type UsageReporterOptions } from './reporter.ts'

const MEMBERS = { desk: 'anna', laptop: 'ben' }

function reporterOf(lease: Partial<HostedJob>): UsageReporter {
  const hosted = { job: 'j', attempt: 1, requester: 'laptop', startedAt: 1000, endedAt: 2000, ranMs: 1000, ...lease }
  const machines = Object.entries(MEMBERS)
  const roll = {
    members: new Map(machines.map(([peer, name]) => [peer, { name, isAdmin: name === 'anna' }])),
    admits: new Map([...machines, ['gone', 'eve']].map(([peer, name]) => [peer, [{ body: { name } }]]))
  }
  return new UsageReporter({
    config: { network: 'lab', shareStatus: true },
    managed: { id: 'ID', roll },
    guests: { projectOf: (peer: string) => (peer === 'deputy' ? { owner: 'gone' } : undefined) },
    hosted: { slices: () => [[{ gpus: ['a100', 'a100'], ...hosted }]] },
    ownTokens: { machines: [], departedIn: () => 0 },
    isOwnOrFriend: () => false,
    name: () => 'tower',
    stateOf: () => ({ provider: { table: { leases: {} } } }),
    clock: { monoMs: () => 0 }
  } as unknown as UsageReporterOptions)
}

for (const [title, lease, expected] of [
  ['a record of an earlier release', {}, { ben: 2000 }],
  ["an earlier release's record of a removed member's deputy", { requester: 'deputy' }, { eve: 2000 }],
  ["an earlier release's record of a stranger", { requester: 'stranger' }, {}],
  ['a lease from before the upgrade', { network: 'lab' }, { ben: 2000 }],
  ['a lease in another network', { network: 'open' }, {}],
  ['a namesake in another managed network', { network: 'OTHER', member: 'ben' }, {}],
  ['a machine that has passed to another person', { network: 'ID', member: 'eve' }, { eve: 2000 }],
  ['a runner that is forgotten', { requester: 'runner', network: 'ID', member: 'ben' }, { ben: 2000 }],
  ['a lease that began before the period', { startedAt: 0, ranMs: 2000 }, { ben: 3000 }],
  ['a lease that ended after the period', { endedAt: 9000, ranMs: 8000 }, { ben: 8000 }],
  ['the time for which a provider was down', { cause: 'restarted', endedAt: 4000, ranMs: 300 }, { ben: 600 }]
] as const)
  test(`how the report counts ${title}`, async (t) => {
    const seenBy = async (peer: string): Promise<Record<string, number>> => {
      const { people } = await reporterOf(lease).reportFor(peer, { fromAt: 500, toAt: 5000 })
      return Object.fromEntries(people.map(({ person, gpuMs }) => [person, gpuMs]))
    }
    t.deepEqual(await seenBy('desk'), expected)
    t.deepEqual(await seenBy('laptop'), 'ben' in expected ? expected : {})
  })
