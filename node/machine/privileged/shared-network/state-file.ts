/**
 * Writes the state of a job's preloaded network library: the `State` struct of `native/lease.h`. Programs mmap the
 * file, so they see changes at once. The node keeps it open and never reads it, because a job with the node's uid can
 * replace it.
 */
import { fchmodSync, ftruncateSync, writeSync } from 'node:fs'
import { isIPv4 } from 'node:net'
import { PrivilegedError } from '../error.ts'
import type { HostNames } from '../hosts.ts'
import { TUNNEL_LINK } from '../names.ts'
import { ipNumber } from './addresses.ts'

const MAX_TARGETS = 65536
const TARGET_BYTES = 8
const MAX_HOSTS = 16384
const HOST_BYTES = 68
const OFFSETS = { port: 0, addresses: 4, hostCount: 12, hostname: 16, link: 80, targets: 96 }
const HOSTS_OFFSET = OFFSETS.targets + MAX_TARGETS * TARGET_BYTES

export class StateFile {
  readonly #fd: number
  /** Slot indexes keyed by `address:port`, least recently used first. */
  readonly #targets = new Map<string, number>()

  constructor(fd: number, hostname: string) {
    this.#fd = fd
    fchmodSync(fd, 0o644)
    ftruncateSync(fd, HOSTS_OFFSET + MAX_HOSTS * HOST_BYTES)
    writeSync(fd, hostname, OFFSETS.hostname)
    writeSync(fd, TUNNEL_LINK, OFFSETS.link)
  }

  setPort(port: number): void {
    this.#write(OFFSETS.port, port)
  }

  setAddresses(meshAddress = '0.0.0.0', head = '0.0.0.0'): void {
    this.#write(OFFSETS.addresses, ipNumber(meshAddress), ipNumber(head))
  }

  setHosts(hosts: readonly HostNames[]): void {
    const entries = hosts.flatMap(({ address, names }) =>
      isIPv4(address) ? names.map((name) => ({ address, name })) : []
    )
    if (entries.length > MAX_HOSTS)
      throw new PrivilegedError('bad-argument', `a job has at most ${MAX_HOSTS} host names`)
    const bytes = Buffer.alloc(entries.length * HOST_BYTES)
    for (const [index, { address, name }] of entries.entries())
      bytes.write(name, bytes.writeUInt32LE(ipNumber(address), index * HOST_BYTES))
    writeSync(this.#fd, bytes, 0, bytes.length, HOSTS_OFFSET)
    this.#write(OFFSETS.hostCount, entries.length)
  }

  /** Stores a remote address and port, and returns its slot index, which `getpeername` uses to look it up. */
  addTarget(address: string, port: number): number {
    const key = `${address}:${port}`
    const [oldest = key] = this.#targets.keys()
    const replaced = this.#targets.has(key) || this.#targets.size < MAX_TARGETS ? key : oldest
    const index = this.#targets.get(replaced) ?? this.#targets.size
    this.#targets.delete(replaced)
    this.#targets.set(key, index)
    this.#write(OFFSETS.targets + index * TARGET_BYTES, ipNumber(address), port)
    return index
  }

  #write(offset: number, ...numbers: number[]): void {
    writeSync(this.#fd, Uint32Array.from(numbers), 0, numbers.length * 4, offset)
  }
}
