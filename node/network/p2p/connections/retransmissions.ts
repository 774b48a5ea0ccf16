/**
 * Reads TCP retransmission counters from the kernel. The retransmission timeout adapts to the RTT and backs off
 * exponentially, so the count stays low on a slow link and keeps growing on a dead one.
 */
import { readFileSync } from 'node:fs'
import type { Multiaddr } from '@multiformats/multiaddr'

/** Linux's socket tables for this process's network namespace. */
const TABLES = ['/proc/self/net/tcp', '/proc/self/net/tcp6']
const ESTABLISHED = '01'
const IP4 = 0x04
const IP6 = 0x29
const TCP = 0x06
const IPV4_MAPPED_PREFIX = '0000000000000000FFFF0000'

/** The number of consecutive retransmissions to a TCP address. 0 if unknown. */
export function retransmissionsTo(address: Multiaddr, tables = readTables()): number {
  const counts = rowsOf(address, tables).map(({ retransmissions }) => retransmissions)
  // Connections to the same address cannot be told apart here, so use the healthiest.
  return counts.length === 0 ? 0 : Math.min(...counts)
}

/**
 * Whether the host at a TCP address acknowledges what is sent to it. Its kernel does so even if the process there gets no
 * CPU. False if it is not known.
 */
export function isAcknowledging(address: Multiaddr, tables = readTables()): boolean {
  const rows = rowsOf(address, tables)
  return rows.length > 0 && rows.every(({ retransmissions, probes }) => retransmissions === 0 && probes === 0)
}

/** The unanswered retransmissions and zero-window probes of each connection to an address. */
function rowsOf(address: Multiaddr, tables: readonly string[]): Array<{ retransmissions: number; probes: number }> {
  const addressPattern = addressPatternOf(address)
  if (addressPattern === undefined) return []
  // After the remote address: state, both queues, the timer, retransmissions, the user, and probes.
  const row = new RegExp(` ${addressPattern} ${ESTABLISHED} \\S+ \\S+ (\\S+)(?: +\\d+ +(\\d+))?`, 'g')
  return tables
    .flatMap((table) => [...table.matchAll(row)])
    .map(([, count = '', probes]) => ({ retransmissions: Number.parseInt(count, 16), probes: Number(probes) }))
}

function readTables(): string[] {
  return TABLES.flatMap((file) => {
    try {
      return [readFileSync(file, 'latin1')]
    } catch {
      // Not Linux, or IPv6 is disabled.
      return []
    }
  })
}

/**
 * A regex for the address as /proc/net/tcp prints it: 32-bit words in host byte order, then the port. Undefined for
 * non-TCP addresses.
 */
function addressPatternOf({ bytes }: Multiaddr): string | undefined {
  const size = bytes[0] === IP4 ? 4 : 16
  if ((bytes[0] !== IP4 && bytes[0] !== IP6) || bytes[1 + size] !== TCP) return undefined
  const address = Buffer.from(bytes.subarray(1, 1 + size)).swap32()
  const port = Buffer.from(bytes.subarray(2 + size, 4 + size))
  const hexAddress = `${address.toString('hex')}:${port.toString('hex')}`.toUpperCase()
  return size === 4 ? `(?:${IPV4_MAPPED_PREFIX})?${hexAddress}` : hexAddress
}
