import test from 'ava'
import type { Input } from '../../../protocol/inputs.ts'
import { systemClock } from '../../core/clock.ts'
import type { NodeParts } from './parts.ts'
import { ProviderSide } from './provider-side.ts'

test('a new advert follows when the way in which this node is reached changes, and not with every connection', (t) => {
  const advertised: Array<Array<string | number | undefined>> = []
  const relay = { peer: 'kelp-puffin', address: '203.0.113.9', port: 4101, rttUs: 1 }
  const reached = { addrs: ['/ip4/192.168.1.7/tcp/4101'], udp: '', relays: 0 }
  const parts = {
    config: { offer: false, dataDir: '/nowhere', hours: '', overtime: 0 },
    hasChosenName: true,
    clock: systemClock,
    settings: { offering: false, diskMib: 1, allow: [] },
    bulk: { cache: { forJobs: { usedBytes: 0, maxBytes: 0 } } },
    people: {
      owners: [],
      marked: [],
      deputies: [],
      friendly: [],
      banned: [],
      contacts: { mine: [] },
      expandAllowed: (allow: string[]) => allow
    },
    managed: {},
    maintainers: { excludedExcept: () => [] },
    interpreter: {
      report() {},
      input(input: Input) {
        if (input.type !== 'command' || input.command.type !== 'setProvider') return
        const { udp, relays, addrs } = input.command.settings
        advertised.push([udp, relays, addrs.length])
      }
    },
    hosting: { host: {} },
    p2p: {
      addrs: () => reached.addrs,
      reach: () => ({ udp: reached.udp }),
      tunnelRelays: () => Array.from({ length: reached.relays }, () => relay),
      subscribe() {}
    }
  }
  const provider = new ProviderSide(parts as unknown as NodeParts)
  for (const change of [{}, { udp: 'hard' }, { relays: 2 }, { relays: 9 }, { relays: 16 }, {}]) {
    Object.assign(reached, change)
    provider.refreshAddresses()
  }
  t.deepEqual(advertised, [
    ['', 0, 1],
    ['hard', 0, 1],
    ['hard', 2, 1],
    ['hard', 3, 1]
  ])
})
