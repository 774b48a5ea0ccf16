/**
 * A job's network namespace. Its interfaces are `lo`, the tunnel and, with internet access, the veth from `egress.ts`.
 */
import { existsSync } from 'node:fs'
import { readdir, unlink } from 'node:fs/promises'
import { runUnchecked } from '../host/command.ts'
import { type JobName, type Names, namespacePrefix, NETNS_FOLDER, TUNNEL_LINK } from '../names.ts'
import type { ShellCommand } from './net-shell.ts'

/**
 * Removes the namespace. A crash during `ip netns add` leaves a file without a namespace, which is removed too.
 * Idempotent.
 */
export async function deleteNamespace(names: Names): Promise<void> {
  if (!existsSync(names.namespacePath)) return
  const result = await runUnchecked(['ip', 'netns', 'del', names.namespace])
  if (result.code !== 0) await unlink(names.namespacePath).catch(() => {})
}

/** The command that sets the tunnel's addresses and removes those in `removedCidrs`. */
export function setAddresses(cidrs: readonly string[], removedCidrs: readonly string[]): ShellCommand {
  const lines = [
    ...removedCidrs.map((cidr) => `addr del ${cidr} dev ${TUNNEL_LINK}`),
    ...cidrs.map((cidr) => `addr replace ${cidr} dev ${TUNNEL_LINK}${cidr.includes(':') ? ' nodad' : ''}`)
  ]
  return { argv: ['ip', '-batch', '-'], input: lines.join('\n') }
}

/** Names of all jobs of this owner that have a namespace. */
export async function namespacesOf(owner: string): Promise<JobName[]> {
  const prefix = namespacePrefix(owner)
  const entries = await readdir(NETNS_FOLDER).catch(() => [])
  return entries.filter((entry) => entry.startsWith(prefix)).map((entry) => entry.slice(prefix.length))
}
