/** A testnet's state on disk. The plan is saved before anything is created, so that `down` also works after a crash. */
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { defaultDataDir } from '../../node/core/config/paths.ts'
import type { ProcessId } from '../../node/machine/privileged/host/process-table.ts'
import { deleteFolder } from '../../node/machine/privileged/host/remove-folder.ts'
import { TestnetError } from './command.ts'
import type { TestnetPlan } from './plan.ts'

/** A testnet's plan, and the processes of its nodes by their index. */
export interface TestnetState {
  plan: TestnetPlan
  processes: Record<number, ProcessId>
}

/** The default testnet directory: `testnet` in the user's data directory. */
export function defaultTestnetDir(env: NodeJS.ProcessEnv = process.env): string {
  return join(defaultDataDir(env), 'testnet')
}

const statePath = (dir: string): string => join(dir, 'testnet.json')

/**
 * Reads a testnet's state. Returns undefined if there is none.
 * @throws TestnetError ERR_TESTNET_STATE if it is corrupt
 */
export function readState(dir: string): TestnetState | undefined {
  let text: string
  try {
    text = readFileSync(statePath(dir), 'utf8')
  } catch {
    return undefined
  }
  try {
    return JSON.parse(text) as TestnetState
  } catch (cause) {
    throw new TestnetError(
      'ERR_TESTNET_STATE',
      `${statePath(dir)} is corrupt; inspect it, then remove it and the nodes' directories`,
      { cause }
    )
  }
}

/** Replaces the state file atomically. */
export function writeState(dir: string, state: TestnetState): void {
  mkdirSync(dir, { recursive: true, mode: 0o755 })
  const tempPath = `${statePath(dir)}.${process.pid}`
  writeFileSync(tempPath, `${JSON.stringify(state, null, 2)}\n`)
  renameSync(tempPath, statePath(dir))
}

/** The data directories of these nodes, with those of their earlier identities. */
function nodeFolders(dir: string, { nodes }: TestnetPlan): string[] {
  const names = existsSync(dir) ? readdirSync(dir) : []
  return names.filter((entry) => nodes.some(({ name }) => name === entry.replace(/\.\d+$/, '')))
}

/** @throws TestnetError if `removeState` would later delete directories that existed before the testnet */
export function checkVacant(dir: string, plan: TestnetPlan): void {
  const conflicts = nodeFolders(dir, plan)
  if (conflicts.length === 0 || readState(dir) !== undefined) return
  throw new TestnetError(
    'ERR_TESTNET_STATE',
    `${dir} already has ${conflicts.join(', ')}, which the testnet would delete: choose another directory with --dir`
  )
}

/** Removes a stopped testnet's files, and its directory unless the user has other files there. */
export async function removeState(dir: string, plan: TestnetPlan): Promise<void> {
  for (const name of nodeFolders(dir, plan)) await deleteFolder(join(dir, name))
  rmSync(statePath(dir), { force: true })
  try {
    rmdirSync(dir)
  } catch {
    // The directory holds other files, or is a symlink or a mount point.
  }
}
