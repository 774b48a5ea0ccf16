/**
 * The addresses of the VM test's network. It is an isolated network namespace, so these addresses and ports are always
 * free.
 */

export const HOST = '10.77.0.1'
export const GUEST = '10.77.0.2'
export const TAP = 'tap0'

/** Stands in for the internet. The address is reserved for documentation, and the egress rules treat it as public. */
export const INTERNET = '203.0.113.10'
export const WEB_NAME = 'www.example.com'
export const INDEX_PORT = 8001
export const MIRROR_PORT = 8002
export const REGISTRY = `${INTERNET}:8003`
export const IMAGE = `${REGISTRY}/test/tools:1`

/** The flags shared by the host's node and the guest's node. */
export const NODE_FLAGS = [
  ...['--network', 'vm', '--no-mdns', '--no-map-ports', '--no-public-dht'],
  ...['--images', `on,http://${REGISTRY}`, '--apt-mirror', `http://${INTERNET}:${MIRROR_PORT}`]
]
