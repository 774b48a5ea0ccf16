/** A provider's directory on a compute node's own disk. */
import { createHash } from 'node:crypto'
import { lstat, mkdtemp, readdir, readlink, rm } from 'node:fs/promises'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { isAlive } from '../../../core/disk/file-lock.ts'
import { makeFolder } from '../../../core/disk/folder.ts'
import { holderOf } from '../../../core/store/holder.ts'
import { SlurmError } from '../../../jobs/pool/slurm/client.ts'
import { LEVELS } from '../../../machine/privileged/isolation.ts'
import { deleteFolder } from '../../../machine/privileged/host/remove-folder.ts'
import { until } from '../../../machine/privileged/host/wait.ts'
import { Traces } from '../../../machine/privileged/process/traces.ts'
import { socketPath } from '../../http/socket.ts'

const DELETE_MS = 120_000

/** Many sites make a directory for each job, so `--scratch` may have the compute node's variables. @throws SlurmError */
export function localDisk(given: string, env: NodeJS.ProcessEnv): string {
  const expanded = given.replaceAll(/\$(?:\w+|\{\w+\})/g, (word) => {
    const value = env[word.replaceAll(/\W/g, '')]
    if (!value) throw new SlurmError(`--scratch: ${word} is not set on ${hostname()}`)
    return value
  })
  return expanded || env['SLURM_TMPDIR'] || env['TMPDIR'] || '/tmp'
}

/** Its name has this process, so that others can tell when it is abandoned. @throws SlurmError */
export async function makeDataDir(disk: string): Promise<string> {
  try {
    await makeFolder(disk, 0o700)
    return await mkdtemp(join(disk, `swarm-slurm-${await pidSpace()}-${process.pid}-`))
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException
    throw new SlurmError(`cannot write to ${disk} on ${hostname()} (${code}); choose a local disk with --scratch`, {
      cause
    })
  }
}

/** Removes the directories of this user's providers that were killed on this host. */
export async function removeAbandoned(disk: string): Promise<void> {
  const pattern = new RegExp(`^swarm-slurm-${await pidSpace()}-(\\d+)-\\w{6}$`)
  for (const name of await readdir(disk).catch(() => [])) {
    const pid = pattern.exec(name)?.[1]
    if (pid === undefined || isAlive(Number(pid))) continue
    const dataDir = join(disk, name)
    // Another provider may be removing it too.
    const stats = await lstat(dataDir).catch(() => undefined)
    if (stats?.isDirectory() === true && stats.uid === process.getuid?.() && holderOf(dataDir) === undefined)
      await removeDataDir(dataDir).catch(() => {})
  }
}

export async function removeDataDir(dataDir: string): Promise<void> {
  // Process sandboxes are elsewhere, and only the data directory knows where.
  const traces = (): Traces => new Traces(join(dataDir, 'host', LEVELS.process.stateDir))
  await Promise.allSettled(
    traces()
      .names()
      .map((name) => traces().remove(name))
  )
  // They are deleted in the background, which Slurm would end with the allocation.
  await until(() => traces().names().length === 0, DELETE_MS, 100)
  await deleteFolder(dataDir)
  // With a long path, these are outside of the directory.
  for (const suffix of ['', '.token']) await rm(socketPath(dataDir) + suffix, { force: true })
}

/** The disk may be shared with hosts or containers whose processes cannot be seen from here. */
async function pidSpace(): Promise<string> {
  return createHash('sha256')
    .update(hostname() + (await readlink('/proc/self/ns/pid')))
    .digest('hex')
    .slice(0, 8)
}
