import test from 'ava'
import { resolveConfig } from '../config/index.ts'
import { type Exposure, needsConfinement } from './confinement.ts'

const PEER = '12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN'
const EVERYONE = { allow: 'everyone' }

const CASES: Array<[node: string, flags: Record<string, unknown>, isNeeded: boolean, facts?: Partial<Exposure>]> = [
  ['default settings', {}, false],
  ['everyone, in the default network', EVERYONE, true],
  ['everyone, in a named network', { ...EVERYONE, network: 'lab' }, true],
  ['everyone, in the open network', { ...EVERYONE, network: 'open' }, true],
  ['everyone, in a private network', EVERYONE, false, { isPrivate: true }],
  ['friends, in the open network', { network: 'open' }, false],
  ['a peer and a member by name', { allow: `${PEER},member:anna` }, false],
  ['a price for everyone', { ...EVERYONE, price: '0.40USD' }, true],
  ['a price for friends', { price: '0.40USD', chargeFriends: true }, false],
  ['a pool for everyone', { ...EVERYONE, pool: '/pool.json' }, true],
  ['a pool for everyone, without root', { ...EVERYONE, pool: '/pool.json' }, false, { hasRoot: false }],
  ['a privileged pod for everyone', { ...EVERYONE, sandbox: 'full' }, true],
  ['a container with the best sandbox', { ...EVERYONE, sandbox: 'auto' }, true],
  ['a container with the process sandbox', { ...EVERYONE, sandbox: 'process' }, false],
  ['user namespaces', { ...EVERYONE, sandbox: 'userns' }, false],
  ['an attested image', { allow: 'me', sandbox: 'full' }, false],
  ['everyone, but not offered', { ...EVERYONE, offer: false }, false],
  ['everyone, with confinement turned off', { ...EVERYONE, confine: false }, false],
  ['everyone, with confinement turned on but not in effect', { ...EVERYONE, confine: true }, true],
  ['everyone, confined already', { ...EVERYONE, confine: true }, false, { hasRoot: false }]
]

for (const [node, flags, isNeeded, facts] of CASES)
  test(`${node}: confinement is ${isNeeded ? 'needed' : 'not needed'}`, (t) => {
    const { config } = resolveConfig({ flags })
    t.is(needsConfinement({ ...config, hasRoot: true, isPrivate: false, ...facts }), isNeeded)
  })
