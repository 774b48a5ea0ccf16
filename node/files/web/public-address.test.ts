import type { LookupAddress } from 'node:dns'
import test from 'ava'
import { isPublicAddress, publicLookup } from './public-address.ts'
import { addOwnNetworks } from '../../machine/egress/own-networks.ts'

test('addresses of machines, private networks and clouds are not public, however they are written', (t) => {
  for (const address of [
    '127.0.0.1',
    '10.1.2.3',
    '169.254.169.254',
    '::1',
    'fe80::1',
    'fd00::1',
    '::ffff:10.0.0.1',
    ''
  ])
    t.false(isPublicAddress(address), address)
  for (const address of ['64:ff9b::a9fe:a9fe', '2002:a00:1::', '2001::1', 'example.com'])
    t.false(isPublicAddress(address), address)
  for (const address of ['8.8.8.8', '2606:4700::1', '::ffff:8.8.8.8']) t.true(isPublicAddress(address), address)
})

test('a name is found at its public addresses alone', async (t) => {
  const find = async (host: string): Promise<LookupAddress[]> =>
    host === 'inside' ? [ip4('10.0.0.1')] : [ip4('10.0.0.1'), ip4('8.8.8.8')]
  const lookup = async (host: string, all: boolean): Promise<unknown> =>
    await new Promise((resolve, reject) => {
      publicLookup(find)(host, { all }, (error, address) => (error === null ? resolve(address) : reject(error)))
    })
  t.is(await lookup('store', false), '8.8.8.8')
  t.deepEqual(await lookup('store', true), [ip4('8.8.8.8')])
  await t.throwsAsync(async () => await lookup('inside', true), { message: /inside, which is not a public address/ })
})

test.serial("a name is not found in this machine's own networks", async (t) => {
  t.teardown(addOwnNetworks(() => ['203.0.113.9', '2001:db8:5::/48']))
  const find = async (): Promise<LookupAddress[]> => [
    ip4('203.0.113.9'),
    { address: '2001:db8:5::1', family: 6 },
    ip4('203.0.113.10')
  ]
  const found = await new Promise((resolve) => {
    publicLookup(find)('campus', { all: true }, (_, addresses) => resolve(addresses))
  })
  t.deepEqual(found, [ip4('203.0.113.10')])
})

function ip4(address: string): LookupAddress {
  return { address, family: 4 }
}
