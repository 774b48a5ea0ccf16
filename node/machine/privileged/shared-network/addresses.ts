/**
 * Maps a job's virtual socket addresses to real ones on the host, for jobs without a network namespace. A lease
 * reserves one TCP port of the host, and all its listeners use that port, at addresses of the form 127.KIND.x.y, where
 * x.y encodes the port that the program requested. So a job has all 65,535 ports, whatever other jobs or the host's
 * servers listen on, and any process can translate a socket that it has inherited.
 */

/** The second byte of a real address, as in `native/lease.h`, which also has kinds for IPv6. */
export const Kind = {
  /**
   * Listeners, by the address that the program bound: any, loopback, this member's mesh address (`own`) or the Ray
   * head's address (`head`).
   */
  any: 200,
  loopback: 201,
  own: 202,
  head: 203,
  /** Clients, by the address that they dialed. x.y is the last two bytes of their own mesh address. */
  clientOfOwn: 206,
  clientOfHead: 207,
  /**
   * The node's end of a stream to another member. x.y is the index of the remote address in the state file
   * (`state-file.ts`).
   */
  stream: 209,
  /** The listener at which the job's network library requests streams. It also reserves the lease's port. */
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

/** The mesh address of a client, if its real address encodes one. */
export function clientAddress(real: string): string | undefined {
  const [, kind, x, y] = real.split('.').map(Number)
  return kind === Kind.clientOfOwn || kind === Kind.clientOfHead ? `${MESH_PREFIX}${x}.${y}` : undefined
}
