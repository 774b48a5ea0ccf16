/** The /etc/hosts of a sandbox: its own name, and later the names of the job's members. */
import { isIP } from 'node:net'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PrivilegedError } from './error.ts'
import type { Names } from './names.ts'

const HOST_NAME = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/

/** An address and its names. The first name of the sandbox's own address has to be its host name. */
export interface HostNames {
  address: string
  names: string[]
}

/**
 * The text of /etc/hosts. A sandbox's host name resolves to loopback until its address in the job is known, and to that
 * address from then on. torchrun needs this: it resolves its own name and advertises the address to the other members.
 */
export function hostsText(hostname: string, hosts: readonly HostNames[] = []): string {
  const hasOwnAddress = hosts.some(({ names }) => names.includes(hostname))
  const lines = hosts.map(({ address, names }) => `${address} ${names.join(' ')}`)
  const loopback = hasOwnAddress ? '127.0.0.1 localhost' : `127.0.0.1 localhost ${hostname}`
  return [loopback, '::1 localhost ip6-localhost', ...lines, ''].join('\n')
}

/**
 * Rewrites the /etc/hosts of a sandbox. The file is mounted there, so it is written in place. Throws `bad-argument` or
 * `no-sandbox`.
 */
export function writeHosts({ folder, hostname, name }: Names, hosts: readonly HostNames[]): void {
  checkHostNames(hosts)
  const path = join(folder, 'etc', 'hosts')
  if (!existsSync(path)) throw new PrivilegedError('no-sandbox', `job ${name} has no sandbox`)
  writeFileSync(path, hostsText(hostname, hosts))
}

/** Throws `bad-argument`. */
export function checkHostNames(hosts: readonly HostNames[]): void {
  for (const { address, names } of hosts) {
    const bad = [...(isIP(address) === 0 ? [address] : []), ...names.filter((each) => !HOST_NAME.test(each))]
    if (bad.length > 0)
      throw new PrivilegedError('bad-argument', `${JSON.stringify(bad[0])} is no address or host name`)
  }
}
