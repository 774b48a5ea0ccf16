/** Finds test files, and determines each file's suite from its name. */
import { globSync } from 'node:fs'
import { ROOT } from '../root.ts'

/**
 * The suites, in run order:
 * - `unit`: tests of single modules, run in parallel.
 * - `python` (`*.python.test.ts`): like unit, for code that is written in Python or starts it.
 * - `network` (`*.network.test.ts`): like unit, but with entire networks in one process, either simulated or made of
 *   real nodes on loopback. They take longer.
 * - `system` (`*.system.test.ts`): tests with real processes, Ray or root. Their settings are in ava.system.config.ts.
 *   The other suites need no root.
 */
export const SUITES = ['unit', 'python', 'network', 'system'] as const
export type SuiteName = (typeof SUITES)[number]

export function suiteOf(file: string): SuiteName {
  return (/\.(python|network|system)\.test\.[jt]s$/.exec(file)?.[1] ?? 'unit') as SuiteName
}

/** All test files, relative to the root and sorted. */
export function findTests(): string[] {
  const pattern = '{proto,protocol,node,testnet,scripts}/**/*.test.ts'
  return globSync(pattern, { cwd: ROOT, exclude: ['**/node_modules/**'] }).sort()
}

/** The paths of system test files in a directory, given without their suffix. */
export function systemFiles(dir: string, ...names: string[]): string[] {
  return names.map((name) => `${dir}/${name}.system.test.ts`)
}

/** Tests on a local testnet. */
export function local(...names: string[]): string[] {
  return systemFiles('testnet/local', ...names)
}

/** Tests that run pages of the manual. */
export function pages(...names: string[]): string[] {
  return systemFiles('scripts/docs/pages', ...names)
}
