import type { NetworkInterfaceInfo } from 'node:os'
import { multiaddr } from '@multiformats/multiaddr'
import test from 'ava'
import { addressKind, createAddressRules, parseAddress, publicInterfaceAddresses } from './addresses.ts'

const ma = (text: string) => multiaddr(text)
const lan = () =>
  ({ eth0: [{ cidr: '192.168.5.7/24' }] }) as unknown as ReturnType<typeof import('node:os').networkInterfaces>

test('each address has its kind', (t) => {
  const kinds: Record<string, string> = {
    '/ip4/100.64.0.1/tcp/1': 'overlay',
    '/ip4/100.127.255.255/tcp/1': 'overlay',
    '/ip4/100.128.0.1/tcp/1': 'public',
    '/ip6/fd12:3456::1/tcp/1': 'overlay',
    '/ip4/127.0.0.1/tcp/1': 'loopback',
    '/ip6/::1/tcp/1': 'loopback',
    '/ip4/10.1.2.3/tcp/1': 'private',
    '/ip4/172.32.0.1/tcp/1': 'public',
    '/ip4/8.8.8.8/tcp/1': 'public',
    '/ip6/2001:db8::1/tcp/1': 'public',
    '/ip4/0.0.0.0/tcp/1': 'unusable',
    '/ip4/169.254.169.254/tcp/80': 'unusable',
    '/ip6/fe80::1/tcp/1': 'unusable',
    '/ip6/::ffff:127.0.0.1/tcp/1': 'unusable',
    '/ip4/8.8.8.8/udp/1': 'unusable',
    '/dns4/gpu.example.org/tcp/4101': 'name',
    '/dns4/localhost/tcp/1': 'unusable',
    '/dns4/printer.local/tcp/1': 'unusable'
  }
  for (const [address, kind] of Object.entries(kinds)) t.is(addressKind(ma(address)), kind as never, address)
})

test('the public profile dials public addresses and its own network, not loopback or other private networks', (t) => {
  const rules = createAddressRules('public', [ma('/ip4/127.0.0.1/tcp/9')], [], lan as never)
  const may = (text: string) => rules.mayDial(ma(text))
  t.true(may('/ip4/8.8.8.8/tcp/1'))
  t.true(may('/ip4/192.168.5.9/tcp/1'))
  t.false(may('/ip4/192.168.6.9/tcp/1'))
  t.false(may('/ip4/127.0.0.1/tcp/1'))
  t.true(may('/ip4/127.0.0.1/tcp/9'), 'configured')
  t.false(may('/ip4/100.64.0.2/tcp/1'))
})

test('local networks are dialed although no interface is in them', (t) => {
  const { mayDial } = createAddressRules('public', [], [], lan as never, ['10.244.1.7/16'])
  t.true(mayDial(ma('/ip4/10.244.9.2/tcp/1')))
  t.false(mayDial(ma('/ip4/10.245.9.2/tcp/1')))
})

test('the testnet profile dials loopback and private addresses too, but never the overlay', (t) => {
  const rules = createAddressRules('testnet', [ma('/ip4/100.64.0.1/tcp/9')])
  t.true(rules.mayDial(ma('/ip4/127.0.0.1/tcp/1')))
  t.true(rules.mayDial(ma('/ip4/10.9.9.9/tcp/1')))
  t.false(rules.mayDial(ma('/ip4/100.64.0.1/tcp/9')), 'not even a configured one')
})

test('an address of a VPN in the settings allows that VPN, and never the meshes of jobs', (t) => {
  const own = ['/ip4/100.101.0.7/tcp/1', '/ip6/fd7a:115c:a1e0::7/tcp/1', '/ip4/100.64.0.7/tcp/1'].map(ma)
  const rules = (...configured: string[]) => createAddressRules('public', configured.map(ma), [], lan as never)
  t.deepEqual(rules('/ip4/8.8.8.8/tcp/1').announce(own), [])
  const ipv4 = rules('/ip4/100.99.3.4/tcp/4101')
  t.deepEqual(ipv4.announce(own).map(String), ['/ip4/100.101.0.7/tcp/1'])
  t.true(ipv4.mayDial(ma('/ip4/100.127.0.1/tcp/1')))
  t.false(ipv4.mayDial(ma('/ip4/100.64.255.1/tcp/1')))
  const ipv6 = rules('/ip6/fd7a:115c:a1e0::1/tcp/4101')
  t.deepEqual(ipv6.announce(own).map(String), ['/ip6/fd7a:115c:a1e0::7/tcp/1'])
  t.false(ipv6.mayDial(ma('/ip6/fd12:3456:789a::5/tcp/1')), 'another network')
})

test('addresses are announced in order: configured ones, public, private', (t) => {
  const own = ['/ip4/192.168.5.7/tcp/1', '/ip4/127.0.0.1/tcp/1', '/ip4/8.8.8.8/tcp/1', '/ip4/100.64.0.1/tcp/1'].map(ma)
  const forwarded = ma('/dns4/gpu.example.org/tcp/9')
  const rules = createAddressRules('public', [], [forwarded], lan as never)
  t.deepEqual(rules.announce([...own, forwarded]).map(String), [
    '/dns4/gpu.example.org/tcp/9',
    '/ip4/8.8.8.8/tcp/1',
    '/ip4/192.168.5.7/tcp/1'
  ])
})

test('an address through a relay is dialled if the relay may be, and told after public ones', (t) => {
  const id = '12D3KooWQF6Q3i1QkziJQ9mkNNcyFD8GPQz6R6oEvT75wgsVXm4v'
  const through = (host: string) => `/ip4/${host}/tcp/4101/p2p/${id}/p2p-circuit`
  const rules = createAddressRules('public', [ma('/ip4/10.1.1.1/tcp/4101')], [], lan as never)
  t.true(rules.mayDial(ma(through('8.8.8.8'))))
  t.true(rules.mayDial(ma(through('10.1.1.1'))), 'the relay is configured')
  t.false(rules.mayDial(ma(through('10.2.2.2'))))
  t.false(rules.mayDial(ma(through('127.0.0.1'))))
  const own = ['/ip4/192.168.5.7/tcp/1', through('8.8.8.8'), '/ip4/9.9.9.9/tcp/1']
  t.deepEqual(rules.announce(own.map(ma)).map(String), [own[2], own[1], own[0]])
})

test('private addresses behind a configured name may be dialled', (t) => {
  const rules = createAddressRules('public', [ma('/dnsaddr/example.org')], [], lan as never)
  const meetingPoint = ma('/ip4/10.7.7.7/tcp/4101')
  t.false(rules.mayDial(meetingPoint))
  rules.trust([meetingPoint])
  t.true(rules.mayDial(meetingPoint))
})

test('an invalid address in the settings is named in the error', (t) => {
  t.regex(
    t.throws(() => parseAddress('gpu.example.org:4101', 'bootstrap')).message,
    /bootstrap: 'gpu\.example\.org:4101'.*use \/ip4/
  )
  t.regex(t.throws(() => parseAddress('/ip4/1.2.3.4/udp/1', 'announce')).message, /announce: .* not a TCP address/)
})

test('public IPv4 addresses of the own interfaces are announced with each port on which the node listens everywhere', (t) => {
  const row = (address: string, family: 'IPv4' | 'IPv6') =>
    ({ address, family, internal: false, mac: '', netmask: '', cidr: null }) as NetworkInterfaceInfo
  const interfaces = {
    eth0: [row('203.0.113.7', 'IPv4'), row('2001:db8::7', 'IPv6')],
    eth1: [row('192.168.1.7', 'IPv4')],
    job: [row('100.64.0.7', 'IPv4')]
  }
  const found = (...listen: string[]) => publicInterfaceAddresses(listen.map(ma), interfaces).map(String)
  t.deepEqual(found('/ip4/0.0.0.0/tcp/4101', '/ip4/0.0.0.0/tcp/443'), [
    '/ip4/203.0.113.7/tcp/4101',
    '/ip4/203.0.113.7/tcp/443'
  ])
  t.deepEqual(found('/ip4/127.0.0.1/tcp/4101', '/ip4/0.0.0.0/tcp/0', '/ip6/::/tcp/4101'), [])
})
