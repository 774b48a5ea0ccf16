/**
 * Writes `State` of `native/lease.h`. Programs map the file, so they see changes at once. The node keeps it open and never
 * reads it, because a job with the node's uid can replace it.
 */
import { fchmodSync, ftruncateSync, writeSync } from 'node:fs'
import { isIPv4 } from 'node:net'
import { PrivilegedError } from '../error.ts'
import type { HostNames } from '../hosts.ts'
import { TUNNEL_LINK } from '../names.ts'
import { ipNumber } from './addresses.ts'

const TARGETS = 65536
const TARGET_BYTES = 8
const MAX_HOSTS = 16384
const HOST_BYTES = 68
const At = { port: 0, addresses: 4, hostCount: 12, hostname: 16, link: 80, targets: 96 }
const HOSTS_AT = At.targets + TARGETS * TARGET_BYTES

export class StateFile {
  readonly #fd: number
  /** The numbers of targets, the least recently used first. */
  readonly #targets = new Map<string, number>()

  constructor(fd: number, hostname: string) {
    this.#fd = fd
    fchmodSync(fd, 0o644)
    ftruncateSync(fd, HOSTS_AT + MAX_HOSTS * HOST_BYTES)
    writeSync(fd, hostname, At.hostname)
    writeSync(fd, TUNNEL_LINK, At.link)
  }

  setPort(port: number): void {
    this.#write(At.port, port)
  }

  setAddresses(own = '0.0.0.0', head = '0.0.0.0'): void {
    this.#write(At.addresses, ipNumber(own), ipNumber(head))
  }

  setHosts(hosts: readonly HostNames[]): void {
    const all = hosts.flatMap(({ address, names }) => (isIPv4(address) ? names.map((name) => ({ address, name })) : []))
    if (all.length > MAX_HOSTS) throw new PrivilegedError('bad-argument', `a job has at most ${MAX_HOSTS} host names`)
    const bytes = Buffer.alloc(all.length * HOST_BYTES)
    for (const [index, { address, name }] of all.entries())
      bytes.write(name, bytes.writeUInt32LE(ipNumber(address), index * HOST_BYTES))
    writeSync(this.#fd, bytes, 0, bytes.length, HOSTS_AT)
    this.#write(At.hostCount, all.length)
  }

  /** The number by which `getpeername` finds a port of another member. */
  addTarget(address: string, port: number): number {
    const key = `${address}:${port}`
    const [oldest = key] = this.#targets.keys()
    const replaced = this.#targets.has(key) || this.#targets.size < TARGETS ? key : oldest
    const index = this.#targets.get(replaced) ?? this.#targets.size
    this.#targets.delete(replaced)
    this.#targets.set(key, index)
    this.#write(At.targets + index * TARGET_BYTES, ipNumber(address), port)
    return index
  }

  #write(at: number, ...numbers: number[]): void {
    writeSync(this.#fd, Uint32Array.from(numbers), 0, numbers.length * 4, at)
  }
}
