/** Decides which command runs a test file. */

/**
 * - `quick` (`npm test`): all unit tests, and each capability end to end once. At most 10 minutes on two cores.
 * - `slow` (`npm run test:slow`): all other tests.
 */
export type Tier = 'quick' | 'slow'

/** The files of the quick tier, besides the unit tests. */
export const QUICK: readonly string[] = [
  // Jobs with WireGuard and Ray: from the CLI, behind NAT, with torchrun's variables, and after a lost provider.
  'scripts/docs/tutorial.system.test.ts',
  'testnet/local/homes-jobs.system.test.ts',
  'testnet/local/ranks.system.test.ts',
  'testnet/local/saving.system.test.ts',
  // What a job brings along.
  'testnet/local/data-files.system.test.ts',
  'testnet/local/environment.system.test.ts',
  'testnet/local/images.system.test.ts',
  // Workloads.
  'testnet/local/map.system.test.ts',
  'testnet/local/serve.system.test.ts',
  'testnet/local/tune.system.test.ts',
  // The Python client, a shell in a job, the dashboard, the sandbox and the simulator.
  'testnet/local/python.system.test.ts',
  'testnet/local/attach.system.test.ts',
  'testnet/local/dashboard.system.test.ts',
  'node/machine/privileged/isolation.system.test.ts',
  'scripts/docs/readme.network.test.ts'
]

export function tierOf(file: string): Tier {
  const isUnit = !/\.(python|network|system)\.test\.ts$/.test(file)
  return isUnit || QUICK.includes(file) ? 'quick' : 'slow'
}
