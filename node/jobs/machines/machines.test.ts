import { once } from 'node:events'
import test from 'ava'
import type { Report } from '../machine-schema.ts'
import { Machines, type MachinesOptions } from './machines.ts'

const REPORT: Report = { name: '', version: '', units: [], warnings: [] }

test('of two silent machines, the queue names only the one that was a provider', async (t) => {
  const all = new Map([
    ['laptop', { report: { ...REPORT, notOffered: 'disabled' } }],
    ['tower', { report: REPORT }]
  ])
  const options = {
    known: { all, save: async () => {} },
    isBystander: () => false,
    version: '',
    people: {
      contacts: { friends: { laptop: {}, tower: {} }, mine: [], banned: [] },
      owners: [],
      friendWith: () => ({})
    },
    ownTokens: { find: () => undefined },
    members: { all: new Map() },
    p2p: { self: 'self', peers: () => [...all.keys()].map((peer) => ({ peer, connected: true })) },
    client: {
      service: async (_peer: string, _key: string, signal: AbortSignal) => {
        await once(signal, 'abort')
        signal.throwIfAborted()
      }
    },
    ownReport: async () => ({ ...REPORT, notOffered: 'disabled' }),
    ownJobs: () => [],
    now: Date.now
  }
  const machines = new Machines(options as unknown as MachinesOptions)
  t.teardown(async () => await machines.close())
  t.deepEqual((await machines.queue()).machines, [
    { peer: 'tower', name: '', gpus: 0, notOffered: 'no-answer', unknown: 'no-answer' }
  ])
})
