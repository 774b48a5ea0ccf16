import { endianness } from 'node:os'
import { multiaddr } from '@multiformats/multiaddr'
import test from 'ava'
import { isAcknowledging, retransmissionsTo } from './retransmissions.ts'

const HEAD = '  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode'
const row = (remote: string, state: string, count: string) =>
  `   1: 0100007F:A2B9 ${remote} ${state} 00000010:00000000 01:0000101B ${count}     0        0 0 3 0000`

test('the kernel’s tables say how often in a row data was sent again to an address', (t) => {
  t.is(endianness(), 'LE')
  const tables = [
    [HEAD, row('0100007F:1005', '01', '0000000C'), row('0200007F:1005', '01', '00000001'), ''].join('\n'),
    [
      HEAD,
      row('B80D0120000000000000000001000000:1005', '01', '00000003'),
      row('0000000000000000FFFF00000300007F:1005', '01', '00000004'),
      row('0000000000000000FFFF00000400007F:1005', '06', '00000005')
    ].join('\n')
  ]
  const to = (address: string): number => retransmissionsTo(multiaddr(address), tables)
  t.is(to('/ip4/127.0.0.1/tcp/4101'), 12)
  t.is(to('/ip6/2001:db8::1/tcp/4101'), 3)
  t.is(to('/ip4/127.0.0.3/tcp/4101'), 4, 'IPv4 on a socket for both')
  t.is(to('/ip4/127.0.0.4/tcp/4101'), 0, 'a connection that is closed')
  t.is(to('/ip4/127.0.0.1/tcp/4102'), 0)
  t.is(to('/dns4/example.org/tcp/4101'), 0)
  const two = [[HEAD, row('0100007F:1005', '01', '0000000C'), row('0100007F:1005', '01', '00000000')].join('\n')]
  t.is(retransmissionsTo(multiaddr('/ip4/127.0.0.1/tcp/4101'), two), 0, 'one of two connections is alive')
})

test('a host acknowledges if neither data nor probes are unanswered', (t) => {
  const address = multiaddr('/ip4/127.0.0.1/tcp/4101')
  const answered = row('0100007F:1005', '01', '00000000')
  t.true(isAcknowledging(address, [answered]))
  t.false(isAcknowledging(address, [row('0100007F:1005', '01', '00000001')]))
  t.false(isAcknowledging(address, [answered.replace(/ 0 0 3 0000$/, ' 2 0 3 0000')]))
  t.false(isAcknowledging(address, []))
})
