import { multiaddr } from '@multiformats/multiaddr'
import test from 'ava'
import { createAddressRules } from '../addresses.ts'
import { createOwnAddresses } from './own-addresses.ts'

const SELF = '12D3KooWQF6Q3i1QkziJQ9mkNNcyFD8GPQz6R6oEvT75wgsVXm4v'
const ma = (host: string, port = 4101) => multiaddr(`/ip4/${host}/tcp/${port}/p2p/${SELF}`)

test('what peers found out is told: open addresses, and no closed ones except those of the settings', (t) => {
  const own = ma('203.0.113.7')
  const configured = ma('203.0.113.7', 443)
  const addresses = createOwnAddresses(SELF, createAddressRules('public', [], [configured]), [configured], [own])
  const told = () => addresses.announce([own, configured]).map(String)
  t.deepEqual(told(), [configured, own].map(String))
  const endpoints = [4101, 443].map((port) => ({ address: '203.0.113.7', port }))
  addresses.tried([], endpoints)
  t.deepEqual(told(), [configured.toString()])
  addresses.tried([{ address: '198.51.100.1', port: 4101 }], endpoints)
  t.deepEqual(told(), [configured, ma('198.51.100.1')].map(String), 'a router forwards the port')
  addresses.tried(endpoints, endpoints)
  t.deepEqual(told(), [configured, own].map(String))
})
