/**
 * Creates sandboxes for doctor checks, separate from those of the node, which may be running. Each doctor process uses
 * a directory named after its pid, so that a later run can clean up if it is killed.
 */
import { readdir, rm, rmdir } from 'node:fs/promises'
import { basename, join } from 'node:path'
import type { GpuSandboxes } from '../../lease/gpus/sandbox.ts'
import { stateDir } from '../../core/config/paths.ts'
import { isAlive } from '../../core/disk/file-lock.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import type { Config } from '../../core/config/index.ts'
import { canWriteOrCreate } from '../../core/disk/unwritable.ts'
import { type LevelChoice, Levels, pythonFolders } from '../../jobs/running/host/levels.ts'
import type { CheckContext } from './check.ts'

type Settings = Pick<Config, 'sandbox' | 'dataDir' | 'python'>

/** Caches the probe per config, so that concurrent checks share it. */
const probeCache = new WeakMap<Settings, Promise<LevelChoice>>()

/** Probes which sandbox a node with these settings would use. */
export function trySandbox(config: Settings): Promise<LevelChoice> {
  const probe = probeCache.get(config) ?? withSelectedSandbox(config, async () => {})
  probeCache.set(config, probe)
  return probe
}

/** Like `trySandbox`, but returns only a sandbox that is weaker than the full one, or else undefined. */
export async function weakerSandbox(config: Settings): Promise<LevelChoice['chosen']> {
  if (process.platform !== 'linux' || config.sandbox === 'full') return undefined
  const { chosen } = await trySandbox(config)
  return chosen?.isolation.sandbox === 'full' ? undefined : chosen
}

/** Whether job traffic uses TCP streams instead of WireGuard, and so needs no UDP. */
export async function usesOnlyStreams({ config, status }: CheckContext): Promise<boolean> {
  if (config.mesh === 'streams') return true
  if (process.platform !== 'linux' || config.sandbox === 'full') return false
  return (status?.provider.isolation ?? (await trySandbox(config)).chosen?.isolation)?.network === 'streams'
}

/** Selects a sandbox level from the settings, runs `work` with it if one is available, and cleans up. */
export async function withSelectedSandbox(
  config: Settings,
  work: (sandboxes: Pick<GpuSandboxes, 'privileged' | 'dir'>) => Promise<void>
): Promise<LevelChoice> {
  const root = join(canWriteOrCreate(stateDir()) ? stateDir() : join(config.dataDir, 'host'), 'doctor')
  for (const name of await readdir(root).catch(() => []))
    if (!isAlive(Number.parseInt(name, 36))) await cleanUp(join(root, name)).catch(() => {})
  const dir = join(root, process.pid.toString(36))
  await makeFolder(dir, 0o700)
  try {
    const choice = await levelsIn(dir).choose(config.sandbox, () => pythonFolders(config))
    const { chosen } = choice
    try {
      if (chosen !== undefined) await work({ privileged: chosen.privileged, dir })
    } finally {
      await chosen?.privileged.keepReady(0)
    }
    return choice
  } finally {
    // Cleanup fails if a process hangs in a driver. Keep the directory for the next run to retry, and still return the
    // result.
    await cleanUp(dir).catch(() => {})
    // Fails if another doctor process has a directory there.
    await rmdir(root).catch(() => {})
  }
}

function levelsIn(dir: string): Levels {
  return new Levels({ owner: `doctor${basename(dir)}`, stateDir: join(dir, 'host') })
}

async function cleanUp(dir: string): Promise<void> {
  await levelsIn(dir).sweep()
  await rm(dir, { recursive: true, force: true })
}
