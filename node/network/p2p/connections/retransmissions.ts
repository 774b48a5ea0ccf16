/**
 * Asks the kernel how often it has sent the same data in vain on a connection. TCP waits for an answer as long as the line
 * has needed so far, and then twice as long each time. So a slow line has a few of these in a row at most, and a dead one
 * has more and more of them.
 */
import { readFileSync } from 'node:fs'
import type { Multiaddr } from '@multiformats/multiaddr'

/** Tables of Linux, in the network namespace of this process. */
const TABLES = ['/proc/self/net/tcp', '/proc/self/net/tcp6']
const ESTABLISHED = '01'
const [IP4, IP6, TCP] = [0x04, 0x29, 0x06]
const MAPPED = '0000000000000000FFFF0000'

/** How often in a row data was sent again to a TCP address. 0 if something was answered last, or if it is not known. */
export function retransmissionsTo(address: Multiaddr, tables = readTables()): number {
  const counts = rowsOf(address, tables).map(({ retransmissions }) => retransmissions)
  // Of several connections to one address nobody knows which is meant, so all have to be dead.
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

/** What is unanswered on each connection to an address. TCP sends probes while it cannot send its data. */
function rowsOf(address: Multiaddr, tables: readonly string[]): Array<{ retransmissions: number; probes: number }> {
  const name = nameOf(address)
  if (name === undefined) return []
  // After the remote address: state, both queues, the timer, retransmissions, the user, and probes.
  const row = new RegExp(` ${name} ${ESTABLISHED} \\S+ \\S+ (\\S+)(?: +\\d+ +(\\d+))?`, 'g')
  return tables
    .flatMap((table) => [...table.matchAll(row)])
    .map(([, count = '', probes]) => ({ retransmissions: Number.parseInt(count, 16), probes: Number(probes) }))
}

function readTables(): string[] {
  return TABLES.flatMap((file) => {
    try {
      return [readFileSync(file, 'latin1')]
    } catch {
      // Another system than Linux, or one without IPv6.
      return []
    }
  })
}

/**
 * A pattern for the address as the tables have it: words of 4 bytes in the order of this machine, then the port. Undefined if
 * it is none of TCP.
 */
function nameOf({ bytes }: Multiaddr): string | undefined {
  const size = bytes[0] === IP4 ? 4 : 16
  if ((bytes[0] !== IP4 && bytes[0] !== IP6) || bytes[1 + size] !== TCP) return undefined
  const address = Buffer.from(bytes.subarray(1, 1 + size)).swap32()
  const port = Buffer.from(bytes.subarray(2 + size, 4 + size))
  const name = `${address.toString('hex')}:${port.toString('hex')}`.toUpperCase()
  return size === 4 ? `(?:${MAPPED})?${name}` : name
}
