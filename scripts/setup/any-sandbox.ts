/**
 * Sets up a provider for the demo and the tests, which take any sandbox. Where the full sandbox is impossible, its
 * programs are neither installed nor mentioned, except with `--all-packages`. Exits with 1 if no provider can run.
 */
import { trySandbox } from '../../node/app/doctor/sandboxes.ts'
import { say, SetupError } from '../../node/app/setup/progress.mjs'
import { setUp } from '../../node/app/setup/setup.ts'
import { basicPackagesAdvice } from '../../node/app/setup/system.ts'
import { loadConfig } from '../../node/core/config/load.ts'
import { hasPrivilege } from '../../node/machine/privileged/capabilities.ts'
import { SwarmError } from '../../protocol/errors.ts'

try {
  const { config } = loadConfig({}, { ...process.env, SWARM_SANDBOX: 'auto' })
  await setUp(config, hasPrivilege() || process.argv.includes('--all-packages') ? 'all' : 'basic')
  const { chosen, rejected } = await trySandbox(config)
  if (chosen === undefined)
    throw new SetupError(
      basicPackagesAdvice() ?? `this machine cannot host jobs: it needs ${rejected.at(-1)?.missing.join('; ')}`
    )
} catch (error) {
  if (!(error instanceof SetupError) && !(error instanceof SwarmError)) throw error
  say(`\n${error.message}`)
  process.exitCode = 1
}
