/** Decides which command runs a test file. */
import { suiteOf } from './suite.ts'

/**
 * - `quick` (`npm test`): all unit tests, and each capability end to end once. At most 10 minutes on two cores.
 * - `release` (`npm run test:release`): the longest tests. They run by hand, so that CI stays within an hour.
 * - `slow` (`npm run test:slow`): all other tests.
 */
export const TIERS = ['quick', 'slow', 'release'] as const
export type Tier = (typeof TIERS)[number]

/** The files of the quick tier, besides the unit tests. Those in `testnet/local` run one after the other, beside the rest. */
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

export const RELEASE: readonly string[] = [
  'node/app/cli/own-node/start-to-removal.system.test.ts',
  'node/app/cli/pools.network.test.ts',
  'node/app/cli/run/bucket-output.system.test.ts',
  'node/app/cli/run/buckets.system.test.ts',
  'node/app/cli/update/package.system.test.ts',
  'node/jobs/pool/faults.network.test.ts',
  'node/lease/environment/standalone.system.test.ts',
  'scripts/package.system.test.ts',
  'testnet/clusters/slurm/expiry.system.test.ts',
  'testnet/clusters/slurm/leaving.system.test.ts',
  'testnet/clusters/slurm/pool.system.test.ts',
  'testnet/clusters/relay.system.test.ts',
  'testnet/clusters/spanning.system.test.ts',
  'testnet/clusters/kubernetes/evictions.system.test.ts',
  'testnet/clusters/kubernetes/isolation.system.test.ts',
  'testnet/clusters/kubernetes/problems.system.test.ts',
  'testnet/examples/examples.system.test.ts',
  'testnet/examples/serve/hub-model.system.test.ts',
  'testnet/local/churn.system.test.ts',
  'testnet/local/closed-network.system.test.ts',
  'testnet/local/conda.system.test.ts',
  'testnet/local/debug.system.test.ts',
  'testnet/local/dev.system.test.ts',
  'testnet/local/elastic.system.test.ts',
  'testnet/local/environment.system.test.ts',
  'testnet/local/faults.system.test.ts',
  'testnet/local/homes-lab.system.test.ts',
  'testnet/local/leaving.system.test.ts',
  'testnet/local/proxy.system.test.ts',
  'testnet/local/ray-libraries.system.test.ts',
  'testnet/local/setup.system.test.ts',
  'testnet/local/streams.system.test.ts',
  'testnet/local/uploads.system.test.ts',
  'testnet/local/volumes.system.test.ts',
  'testnet/local/weather.system.test.ts',
  'testnet/rootless/features.system.test.ts',
  'testnet/rootless/image.system.test.ts',
  'testnet/rootless/levels.system.test.ts',
  'testnet/rootless/shared-network.system.test.ts',
  'testnet/rootless/tokens.system.test.ts',
  'testnet/rootless/training.system.test.ts',
  'testnet/rootless/userns.system.test.ts',
  'testnet/rootless/userns-verbs.system.test.ts',
  'testnet/scalars/libraries.system.test.ts',
  'testnet/sim/validate/validate.system.test.ts',
  'testnet/soak/soak.system.test.ts',
  'testnet/sync/faults.system.test.ts',
  'testnet/sync/libraries.system.test.ts',
  'testnet/sync/modes.system.test.ts',
  'testnet/sync/step-times.system.test.ts'
]

export function tierOf(file: string): Tier {
  if (suiteOf(file) === 'unit' || QUICK.includes(file)) return 'quick'
  return RELEASE.includes(file) ? 'release' : 'slow'
}
