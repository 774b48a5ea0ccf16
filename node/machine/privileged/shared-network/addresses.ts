/**
 * Where a job's sockets really are. A lease reserves one TCP port of the host, and all its listeners use that port, at
 * addresses of the form 127.KIND.x.y, where x.y is the port that the program asked for. So a job has all 65,535 ports,
 * whatever other jobs or the host's own servers listen on, and any process can translate a socket that it has inherited.
 */

/** The second byte of a real address, as in `native/lease.h`, which also has kinds for IPv6. */
export const Kind = {
  /** Listeners, by the address that they are bound to. */
  any: 200,
  loopback: 201,
  own: 202,
  head: 203,
  /** Clients, by the address that they dialed. x.y is the end of their own mesh address. */
  clientOfOwn: 206,
  clientOfHead: 207,
  /** The node's end of a stream. x.y is the number of its target in the state file. */
  stream: 209,
  /** Where the library asks for streams. This listener also reserves the lease's port. */
  control: 210
} as const

export const MESH_PREFIX = '100.64.'

export function realAddress(kind: number, value: number): string {
  return `127.${kind}.${(value >> 8) & 255}.${value & 255}`
}

export function ipNumber(address: string): number {
  return address.split('.').reduce((sum, byte) => sum * 256 + Number(byte), 0)
}

export function ipText(ip: number): string {
  return [24, 16, 8, 0].map((shift) => (ip >>> shift) & 255).join('.')
}

/** The mesh address of a client, if its real address names one. */
export function clientAddress(real: string): string | undefined {
  const [, kind, x, y] = real.split('.').map(Number)
  return kind === Kind.clientOfOwn || kind === Kind.clientOfHead ? `${MESH_PREFIX}${x}.${y}` : undefined
}
