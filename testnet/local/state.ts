/** The state of a testnet on disk. A plan is saved before anything is made, so that `down` also works after a crash. */
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { defaultDataDir } from '../../node/core/config/paths.ts'
import type { ProcessId } from '../../node/machine/privileged/host/process-table.ts'
import { TestnetError } from './command.ts'
import type { TestnetPlan } from './plan.ts'

/** A testnet's plan, and the processes of its nodes by their index. */
export interface TestnetState {
  plan: TestnetPlan
  processes: Record<number, ProcessId>
}

/** The folder of a testnet if the user names none: `testnet` in the user's data folder. */
export function defaultTestnetDir(env: NodeJS.ProcessEnv = process.env): string {
  return join(defaultDataDir(env), 'testnet')
}

const fileOf = (dir: string): string => join(dir, 'testnet.json')

/** Reads a testnet's state; undefined if there is none. @throws TestnetError ERR_TESTNET_STATE if it is damaged */
export function readState(dir: string): TestnetState | undefined {
  let text: string
  try {
    text = readFileSync(fileOf(dir), 'utf8')
  } catch {
    return undefined
  }
  try {
    return JSON.parse(text) as TestnetState
  } catch (cause) {
    throw new TestnetError(
      'ERR_TESTNET_STATE',
      `${fileOf(dir)} is corrupt; inspect it, then remove it and the nodes' directories`,
      { cause }
    )
  }
}

/** Replaces the state in one step, so that readers never see half of it. */
export function writeState(dir: string, state: TestnetState): void {
  mkdirSync(dir, { recursive: true, mode: 0o755 })
  const fresh = `${fileOf(dir)}.${process.pid}`
  writeFileSync(fresh, `${JSON.stringify(state, null, 2)}\n`)
  renameSync(fresh, fileOf(dir))
}

/** The data directories of these nodes, with those of their earlier identities. */
function nodeFolders(dir: string, { nodes }: TestnetPlan): string[] {
  const names = existsSync(dir) ? readdirSync(dir) : []
  return names.filter((found) => nodes.some(({ name }) => name === found.replace(/\.\d+$/, '')))
}

/** @throws TestnetError if `removeState` would delete something that is there already */
export function checkVacant(dir: string, plan: TestnetPlan): void {
  const taken = nodeFolders(dir, plan)
  if (taken.length === 0 || readState(dir) !== undefined) return
  throw new TestnetError(
    'ERR_TESTNET_STATE',
    `${dir} already has ${taken.join(', ')}, which the testnet would delete: choose another directory with --dir`
  )
}

/** Removes the files of a testnet that has ended, and its folder unless the user has other files there. */
export function removeState(dir: string, plan: TestnetPlan): void {
  for (const name of nodeFolders(dir, plan)) rmSync(join(dir, name), { recursive: true, force: true })
  rmSync(fileOf(dir), { force: true })
  try {
    rmdirSync(dir)
  } catch {
    // It has other files, or is a link or a mount point.
  }
}
