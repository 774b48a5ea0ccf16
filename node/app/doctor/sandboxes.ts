/**
 * Sandboxes for checks, apart from those of the node, which may run meanwhile. Each process has a folder that names it,
 * so that the next one can remove what is left if it is killed.
 */
import { readdir, rm, rmdir } from 'node:fs/promises'
import { basename, join } from 'node:path'
import type { GpuSandboxes } from '../../lease/gpus/sandbox.ts'
import { stateDir } from '../../core/config/paths.ts'
import type { PythonEnvironment } from '../../lease/environment/python.ts'
import { isAlive } from '../../core/disk/file-lock.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import { createPrivileged } from '../../machine/privileged/privileged.ts'
import type { Privileged } from '../../machine/privileged/verbs.ts'

/** Lends sandboxes to `work`, and removes them. */
export async function withSandboxes(
  environment: PythonEnvironment,
  work: (sandboxes: GpuSandboxes) => Promise<void>
): Promise<void> {
  const root = join(stateDir(), 'doctor')
  for (const name of await readdir(root).catch(() => []))
    if (!isAlive(Number.parseInt(name, 36))) await remove(join(root, name)).catch(() => {})
  const dir = join(root, process.pid.toString(36))
  await makeFolder(dir, 0o700)
  try {
    await work({ privileged: privilegedOf(dir), environment, dir })
  } finally {
    // What hangs in a driver stays, and its folder too, so that the next process tries again. The report is not lost.
    await remove(dir).catch(() => {})
    // Another process may have its folder there.
    await rmdir(root).catch(() => {})
  }
}

function privilegedOf(dir: string): Privileged {
  return createPrivileged({ owner: `doctor${basename(dir)}`, stateDir: join(dir, 'host') })
}

async function remove(dir: string): Promise<void> {
  await privilegedOf(dir).sweep([])
  await rm(dir, { recursive: true, force: true })
}
