/** Finds test files, and tells the suite of each from its name. */
import { globSync } from 'node:fs'
import { ROOT } from '../root.ts'

/**
 * In the order in which they run:
 * - `unit`: tests of single parts, in parallel.
 * - `python` (`*.python.test.ts`): like unit, for parts that are written in Python or start it.
 * - `network` (`*.network.test.ts`): like unit, but with whole networks in one process, either simulated or of real nodes on
 *   loopback. They take longer.
 * - `system` (`*.system.test.ts`): tests with real processes, Ray or root. ava.system.config.ts has their settings. The
 *   other suites need no root.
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

/** Whether `file` is `path`, or lies in that directory. */
export function isIn(file: string, path: string): boolean {
  return file === path || file.startsWith(`${path}/`)
}
