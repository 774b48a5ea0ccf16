/** Assigns each test file to a tier, which determines the npm script that runs it. */
import { type Durations, DURATIONS, secondsOf } from './durations.ts'
import { suiteOf } from './suite.ts'

/**
 * - `quick` (`npm test`): all unit tests, and each capability end to end once. At most 10 minutes on two cores.
 * - `release` (`npm run test:release`): the longest system tests.
 * - `slow` (`npm run test:slow`): all other tests.
 */
export const TIERS = ['quick', 'slow', 'release'] as const
export type Tier = (typeof TIERS)[number]

/** The files of the quick tier, besides the unit tests. */
export const QUICK: readonly string[] = [
  // Jobs and maps with WireGuard and Ray, behind NAT, with one process per node, and with checkpoints.
  'scripts/docs/tutorial.system.test.ts',
  'scripts/docs/readme.system.test.ts',
  'testnet/local/ranks.system.test.ts',
  'testnet/local/saving.system.test.ts',
  // Datasets, models and pipelines; packages; images.
  'testnet/local/data.system.test.ts',
  'testnet/local/indexes.system.test.ts',
  'testnet/local/images-ray.system.test.ts',
  // Nodes that have dropped root privileges.
  'testnet/local/confined.system.test.ts',
  // Services, the OpenAI API and studies.
  'testnet/local/serve.system.test.ts',
  'node/workloads/openai/python-client.system.test.ts',
  'testnet/local/tune.system.test.ts',
  // The Python client, shells, the dashboard, the sandbox and the simulator.
  'testnet/differential/call.system.test.ts',
  'node/app/cli/job/exec.system.test.ts',
  'node/app/dashboard/looks.system.test.ts',
  'node/machine/privileged/isolation.system.test.ts',
  'scripts/docs/readme.network.test.ts'
]

/** A system test file that takes at least this long is in the release tier. */
const RELEASE_SECONDS = 120

export function tierOf(file: string, durations: Durations = DURATIONS): Tier {
  if (suiteOf(file) === 'unit' || QUICK.includes(file)) return 'quick'
  return secondsOf(file, durations) >= RELEASE_SECONDS ? 'release' : 'slow'
}
