/** Manages a provider's data directory on the compute node's local disk. */
import { createHash } from 'node:crypto'
import { lstat, mkdtemp, readdir, readlink, rm } from 'node:fs/promises'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { ownValue } from '../../../../protocol/own-value.ts'
import { isAlive } from '../../../core/disk/file-lock.ts'
import { makeFolder } from '../../../core/disk/folder.ts'
import { holderOf } from '../../../core/store/holder.ts'
import { SlurmError } from '../../../jobs/pool/slurm/client.ts'
import { LEVELS } from '../../../machine/privileged/isolation.ts'
import { deleteFolder } from '../../../machine/privileged/host/remove-folder.ts'
import { until } from '../../../machine/privileged/host/wait.ts'
import { Traces } from '../../../machine/privileged/process/traces.ts'
import { socketPath } from '../../http/socket.ts'

const DELETE_TIMEOUT_MS = 120_000

/**
 * Returns the scratch directory. Expands environment variables in `--scratch` on the compute node, since many sites
 * have per-job directories.
 * @throws SlurmError
 */
export function resolveScratchDir(scratchFlag: string, env: NodeJS.ProcessEnv): string {
  const expanded = scratchFlag.replaceAll(/\$(?:\w+|\{\w+\})/g, (reference) => {
    const value = ownValue(env, reference.replaceAll(/\W/g, ''))
    if (!value) throw new SlurmError(`--scratch: ${reference} is not set on ${hostname()}`)
    return value
  })
  return expanded || env['SLURM_TMPDIR'] || env['TMPDIR'] || '/tmp'
}

/**
 * The name contains this pid, so that other providers can detect an abandoned directory.
 * @throws SlurmError
 */
export async function makeDataDir(scratchDir: string): Promise<string> {
  try {
    await makeFolder(scratchDir, 0o700)
    return await mkdtemp(join(scratchDir, `swarm-slurm-${await pidNamespaceId()}-${process.pid}-`))
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException
    throw new SlurmError(
      `cannot write to ${scratchDir} on ${hostname()} (${code}); choose a local disk with --scratch`,
      {
        cause
      }
    )
  }
}

/** Removes the directories of this user's providers that were killed on this host. */
export async function removeAbandoned(scratchDir: string): Promise<void> {
  const pattern = new RegExp(`^swarm-slurm-${await pidNamespaceId()}-(\\d+)-\\w{6}$`)
  for (const name of await readdir(scratchDir).catch(() => [])) {
    const pid = pattern.exec(name)?.[1]
    if (pid === undefined || isAlive(Number(pid))) continue
    const dataDir = join(scratchDir, name)
    // Another provider may be removing it too.
    const stats = await lstat(dataDir).catch(() => undefined)
    if (stats?.isDirectory() === true && stats.uid === process.getuid?.() && holderOf(dataDir) === undefined)
      await removeDataDir(dataDir).catch(() => {})
  }
}

export async function removeDataDir(dataDir: string): Promise<void> {
  // Sandboxes of the `process` level keep their files outside the data directory. Remove them first, since the data
  // directory holds the only record of their paths.
  const sandboxRecords = (): Traces => new Traces(join(dataDir, 'host', LEVELS.process.stateDir))
  await Promise.allSettled(
    sandboxRecords()
      .names()
      .map((name) => sandboxRecords().remove(name))
  )
  // Wait for the background deletion, which Slurm would kill when the allocation ends.
  await until(() => sandboxRecords().names().length === 0, DELETE_TIMEOUT_MS, 100)
  await deleteFolder(dataDir)
  // If the data directory's path is long, the socket and its token are outside it.
  for (const suffix of ['', '.token']) await rm(socketPath(dataDir) + suffix, { force: true })
}

/**
 * Identifies this host and PID namespace. The disk may be shared with other hosts or namespaces, whose processes are
 * invisible here.
 */
async function pidNamespaceId(): Promise<string> {
  return createHash('sha256')
    .update(hostname() + (await readlink('/proc/self/ns/pid')))
    .digest('hex')
    .slice(0, 8)
}
