import test from 'ava'
import { ownNetworkTest } from './own-networks.ts'

const route4 = (to: string, mask: string): string => `eth0\t${to}\t00000000\t0001\t0\t0\t100\t${mask}\t0\t0\t0\n`
const route6 = (to: string, bits: string): string => `${to.padEnd(32, '0')} ${bits} ${'0'.repeat(32)} 00\n`

test("own networks are interfaces, routes and outer addresses, but not a VPN's way to the internet", (t) => {
  const isOwn = ownNetworkTest({
    interfaces: ['192.0.2.7/28', '2001:db8:1:101::7/128', '::1/128'],
    routes4: route4('00000000', '00000000') + route4('00000080', '00000080') + route4('006433C6', '80FFFFFF'),
    routes6:
      route6('', '00') + route6('2', '03') + route6('20010db80002', '30') + route6(`${'0'.repeat(20)}ffff`, '60'),
    added: ['203.0.113.9', '']
  })
  const own = ['192.0.2.1', '::ffff:192.0.2.1', '198.51.100.127', '203.0.113.9', '2001:db8:1:102::1', '2001:db8:2:f::1']
  const others = ['192.0.2.16', '198.51.100.128', '203.0.113.10', '2001:db8:1:200::1', '2001:db8:3::1']
  t.deepEqual([...own, ...others].filter(isOwn), own)
})
