/**
 * Validates arguments that end up in `ip` and `nft` scripts. Anything that is not clearly an address or a number is
 * rejected.
 */
import { statSync } from 'node:fs'
import { isIP, isIPv4 } from 'node:net'
import { PrivilegedError } from '../error.ts'
import type { NetworkSpec, RelayPair, TunnelPath, TunnelPeer } from '../verbs.ts'

/** Throws `bad-argument` with this message unless the condition holds. */
function check(isValid: boolean, message: string): void {
  if (!isValid) throw new PrivilegedError('bad-argument', message)
}

/** An address with a prefix length. */
export function checkCidr(cidr: string): void {
  const [address = '', bits = '', extraPart] = cidr.split('/')
  const maxBits = isIP(address) === 4 ? 32 : 128
  const isCidr = isAddress(address) && extraPart === undefined && /^[0-9]{1,3}$/.test(bits) && Number(bits) <= maxBits
  check(isCidr, `${JSON.stringify(cidr)} is not ADDRESS/BITS`)
}

/** A UDP or TCP port. */
export function checkPort(port: number): void {
  check(Number.isInteger(port) && port >= 1 && port <= 65535, `port ${port} is not in 1-65535`)
}

/** An MTU that a tunnel can have. */
export function checkMtu(mtu: number): void {
  check(Number.isInteger(mtu) && mtu >= 1280 && mtu <= 65_000, `an MTU of ${mtu} is not in 1280-65000`)
}

/** Port and key of a network. */
export function checkNetwork(spec: NetworkSpec): void {
  checkPort(spec.listenPort)
  check(spec.privateKey.length === 32, 'a WireGuard private key is 32 bytes')
}

/** Keys, endpoints and allowed IPs. Two peers may not share a key or an allowed IP. */
export function checkPeers(peers: TunnelPeer[]): void {
  const seen = new Set<string>()
  for (const { publicKey, presharedKey, endpoint, path, allowedIps } of peers) {
    const keys = [publicKey, ...(presharedKey === undefined ? [] : [presharedKey])]
    check(
      keys.every((key) => key.length === 32),
      'a WireGuard key is 32 bytes'
    )
    if (endpoint !== undefined) checkEndpoint(endpoint)
    if (path !== undefined) checkPath(path)
    allowedIps.forEach(checkCidr)
    for (const keyOrIp of [Buffer.from(publicKey).toString('hex'), ...allowedIps]) {
      check(!seen.has(keyOrIp), `two peers share ${keyOrIp}: WireGuard would take it from the first`)
      seen.add(keyOrIp)
    }
  }
}

/** The endpoints of a path. */
export function checkPath({ to, candidates }: TunnelPath): void {
  for (const endpoint of [to, ...candidates]) checkEndpoint(endpoint)
}

/** Validates the ID, ports, IPv4 addresses and limits of a pair of relayed peers. */
export function checkRelay({ id, sides, bytesPerSecond, ttlMs }: RelayPair, totalBytesPerSecond: number): void {
  check(/^[0-9a-z]{1,32}$/.test(id), `relay ${JSON.stringify(id)} is not 1-32 lower-case letters or digits`)
  for (const { port, peer } of sides) {
    checkPort(port)
    checkEndpoint(peer)
    check(isIPv4(peer.address), `the kernel relays IPv4 only, not ${peer.address}`)
  }
  const isPositive = [bytesPerSecond, totalBytesPerSecond, ttlMs].every((value) => value > 0 && value < 2 ** 40)
  check(isPositive, 'the caps and the lifetime of a relay have to be above 0')
}

/** An IP address. */
export function checkHost(host: string): void {
  check(isAddress(host), `${JSON.stringify(host)} is not an IP address`)
}

/** A host path. */
export function checkExists(path: string): void {
  const exists = path.startsWith('/') && !path.includes('\0') && statSync(path, { throwIfNoEntry: false }) !== undefined
  check(exists, `${JSON.stringify(path)} is not the absolute path of something that exists`)
}

function checkEndpoint({ address, port }: { address: string; port: number }): void {
  checkPort(port)
  check(isAddress(address), `endpoint ${JSON.stringify(address)} is not an IP address`)
}

function isAddress(text: string): boolean {
  return isIP(text) !== 0 && !text.includes('%')
}
