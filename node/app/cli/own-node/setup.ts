/** `swarm setup`: installs what a provider needs, or removes it. */
import type { Config } from '../../../core/config/index.ts'
import { CONSENT_HINT } from '../../../core/offering/sandbox.ts'
import { trySandbox } from '../../doctor/sandboxes.ts'
import { isAlive } from '../../http/socket.ts'
import { IS_PACKAGE, SUGGESTED_COMMANDS } from '../../../core/installation.ts'
import { sweepHost } from '../../../jobs/running/host/sweep.ts'
import { checkNoWallet, removeData } from '../../setup/data.ts'
import { removeSetUp, setUp } from '../../setup/setup.ts'
import type { Invocation } from '../../command/command.ts'
import { findNode } from '../../connection/connect.ts'
import { internalError, UsageError } from '../../command/errors.ts'
import { Service } from '../../service/manager.ts'
import { printJson } from '../../terminal/output.ts'
import { hasNodeStarted } from '../../../core/store/ownership.ts'
import { excludeConfinedNode } from '../../setup/confinement.ts'

export interface SetupFlags {
  remove?: true
  data?: true
}

export async function setup(invocation: Invocation<SetupFlags>): Promise<void> {
  const { flags, env, output } = invocation
  if (flags.remove === true) return await removeSetup(invocation)
  if (flags.data === true) throw new UsageError('--data requires --remove', 'swarm setup --remove --data')
  const { config } = await findNode(flags, env)
  const { installed, python } = await setUp(config)
  if (output.json) return printJson(output, { installed, python })
  if (installed.length > 0) output.out.line(`installed ${installed.join(', ')}`)
  const runtimeText = `Ray ${python.rayVersion}, Python ${python.pythonVersion} in ${python.path}`
  const missing = await stillMissing(config)
  output.out.line(missing.length === 0 ? `ready to run jobs: ${runtimeText}` : `installed: ${runtimeText}`)
  for (const problem of missing) output.err.line(`this machine cannot host jobs yet: ${problem}`)
}

/** Lists the missing requirements that setup cannot install, such as root or container privileges. */
async function stillMissing(config: Config): Promise<string[]> {
  const { chosen, rejected } = await trySandbox(config)
  if (chosen !== undefined) return []
  const weakerSandboxHint = `; or run \`${SUGGESTED_COMMANDS.swarm} start --sandbox auto\` (${CONSENT_HINT})`
  return [`it needs ${rejected.at(-1)?.missing.join('; ')}${config.sandbox === 'auto' ? '' : weakerSandboxHint}`]
}

async function removeSetup({ flags, env, output }: Invocation<SetupFlags>): Promise<void> {
  const { dataDir, socket } = await findNode(flags, env)
  if (flags.data === true) checkNoWallet(dataDir)
  await excludeConfinedNode(dataDir)
  if (await isAlive(socket))
    throw internalError('ERR_NODE_RUNNING', 'the node is running and uses what would be removed', 'swarm stop')
  const { paths, packages, staying } = await removeSetUp()
  if (flags.data === true) {
    // Do this before deleting the data directory: its identity is needed to find the network interfaces and cgroups
    // that the node's jobs left behind.
    if (process.platform === 'linux')
      await sweepHost(dataDir).catch((error: Error) =>
        output.err.line(`could not clean up after jobs on this host: ${error.message}`)
      )
    const hasStarted = hasNodeStarted(dataDir)
    const { removed, kept } = await removeData(dataDir)
    paths.push(...removed)
    if (kept.length > 0 && !hasStarted) output.err.line(`kept ${dataDir}: no node has run there`)
    else if (kept.length > 0)
      output.err.line(`kept ${dataDir}: it contains files that do not belong to Swarm, such as ${kept[0]}`)
  }
  if (output.json) return printJson(output, { removed: paths, packages, staying })
  const { line } = output.out
  for (const path of paths) line(`removed ${path}`)
  if (packages.length > 0)
    line(`removed ${packages.join(', ')}; \`apt-get autoremove\` removes their unused dependencies`)
  if (staying.length > 0) line(`kept ${staying.join(', ')}: other packages need them`)
  if (flags.data !== true)
    line(`kept ${dataDir}: identity, settings and results (\`swarm setup --remove --data\` removes them too)`)
  const service = await new Service(dataDir).state()
  if (service.installed) line(`kept ${service.file}: \`swarm service remove\` removes the service`)
  if (IS_PACKAGE) line('`npm uninstall --global swarm` removes Swarm itself')
}
