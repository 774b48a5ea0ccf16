/** OpenSSH between the nodes of a testnet, for baselines. */
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { execa } from 'execa'
import { inNamespace, until } from '../../testnet/local/process.ts'
import type { BenchTestnet } from './bench-testnet.ts'

export const SSHD = '/usr/sbin/sshd'
const PORT = 2222

/** The `ssh` command line, without the host. */
export function sshCommand({ folder }: BenchTestnet): string[] {
  const options = ['StrictHostKeyChecking=no', 'UserKnownHostsFile=/dev/null', 'LogLevel=ERROR']
  return ['ssh', '-p', String(PORT), '-i', join(folder, 'key'), ...options.flatMap((option) => ['-o', option])]
}

/**
 * Starts an SSH server on each provider.
 * @param processes collects the servers, which the caller must kill
 * @param isPinned whether each gets one core, to match its provider's jobs
 */
export async function startSshServers(
  net: BenchTestnet,
  processes: ChildProcess[],
  { isPinned = true } = {}
): Promise<void> {
  const key = join(net.folder, 'key')
  for (const file of [key, `${key}-host`]) await execa('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', file])
  mkdirSync('/run/sshd', { recursive: true })
  for (const [core, { address, namespace, name }] of net.providers.entries()) {
    const options = [
      `ListenAddress=${address}:${PORT}`,
      `HostKey=${key}-host`,
      `AuthorizedKeysFile=${key}.pub`,
      'StrictModes=no',
      'PidFile=none'
    ]
    const pin = isPinned ? ['taskset', '-c', String(core)] : []
    const argv = [...pin, SSHD, '-D', '-f', '/dev/null', ...options.flatMap((o) => ['-o', o])]
    const [file = '', ...args] = inNamespace(namespace, argv)
    processes.push(spawn(file, args, { stdio: ['ignore', 'ignore', 'inherit'] }))
    const [, ...login] = inNamespace(net.requester.namespace, [...sshCommand(net), `root@${address}`, 'true'])
    await until(`the SSH server of ${name}`, async () => !(await execa(file, login, { reject: false })).failed)
  }
}
