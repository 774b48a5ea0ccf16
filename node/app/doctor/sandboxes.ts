/**
 * Sandboxes for checks, apart from those of the node, which may run meanwhile. Each process has a folder that names it,
 * so that the next one can remove what is left if it is killed.
 */
import { readdir, rm, rmdir } from 'node:fs/promises'
import { basename, join } from 'node:path'
import type { GpuSandboxes } from '../../lease/gpus/sandbox.ts'
import { stateDir } from '../../core/config/paths.ts'
import { isAlive } from '../../core/disk/file-lock.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import type { Config } from '../../core/config/index.ts'
import { canWriteOrCreate } from '../../core/disk/unwritable.ts'
import { type Choice, Levels, pythonFolders } from '../../jobs/running/host/levels.ts'
import type { CheckContext } from './check.ts'

type Settings = Pick<Config, 'sandbox' | 'dataDir' | 'python'>

/** Several checks ask at once, and share one trial. */
const trials = new WeakMap<Settings, Promise<Choice>>()

/** The sandbox that a node with these settings would get. */
export function trySandbox(config: Settings): Promise<Choice> {
  const trial = trials.get(config) ?? withChoice(config, async () => {})
  trials.set(config, trial)
  return trial
}

/** That sandbox, unless it is the full one or there is none. */
export async function weakerSandbox(config: Settings): Promise<Choice['chosen']> {
  if (process.platform !== 'linux' || config.sandbox === 'full') return undefined
  const { chosen } = await trySandbox(config)
  return chosen?.isolation.sandbox === 'full' ? undefined : chosen
}

/** Whether jobs do without WireGuard, and so without UDP. */
export async function usesOnlyStreams({ config, status }: CheckContext): Promise<boolean> {
  if (config.mesh === 'streams') return true
  if (process.platform !== 'linux' || config.sandbox === 'full') return false
  return (status?.provider.isolation ?? (await trySandbox(config)).chosen?.isolation)?.network === 'streams'
}

/** Lends the sandbox that the settings choose to `work`, if one works, and removes what is left of it. */
export async function withChoice(
  config: Settings,
  work: (sandboxes: Pick<GpuSandboxes, 'privileged' | 'dir'>) => Promise<void>
): Promise<Choice> {
  const root = join(canWriteOrCreate(stateDir()) ? stateDir() : join(config.dataDir, 'host'), 'doctor')
  for (const name of await readdir(root).catch(() => []))
    if (!isAlive(Number.parseInt(name, 36))) await remove(join(root, name)).catch(() => {})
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
    // What hangs in a driver stays, and its folder too, so that the next process tries again. The report is not lost.
    await remove(dir).catch(() => {})
    // Another process may have its folder there.
    await rmdir(root).catch(() => {})
  }
}

function levelsIn(dir: string): Levels {
  return new Levels({ owner: `doctor${basename(dir)}`, stateDir: join(dir, 'host') })
}

async function remove(dir: string): Promise<void> {
  await levelsIn(dir).sweep()
  await rm(dir, { recursive: true, force: true })
}
