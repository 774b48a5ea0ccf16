/** `swarm provider set --sandbox`. A node chooses its sandbox and secures its API at startup, so this restarts it. */
import { configFileOf, patchConfigFile } from '../../../core/config/index.ts'
import { CONSENT, SANDBOX_SETTINGS } from '../../../core/offering/sandbox.ts'
import { responseJson, type ApiClient } from '../../http/client.ts'
import { internalError, UsageError } from '../../command/errors.ts'
import { backgroundLog, type NodeLocation } from '../../connection/connect.ts'
import { waitForRestart } from '../../connection/node-process.ts'
import { printFields } from '../../format/table.ts'
import { nodeOfferFields } from '../own-node/status.ts'
import { plain } from '../../format/text.ts'
import { type Sink, warn } from '../../terminal/output.ts'
import { USE_LOCAL_DISK } from '../../../core/disk/shared-folder.ts'
import { canWriteOrCreate } from '../../../core/disk/unwritable.ts'
import { readSavedSettings } from '../../../core/config/file.ts'

/** @throws CliError if the running node cannot restart with this sandbox. Nothing is changed in that case. */
export async function setSandbox(
  flagValue: string,
  node: NodeLocation,
  client: ApiClient | undefined,
  err: Sink
): Promise<void> {
  const sandbox = SANDBOX_SETTINGS.find((word) => word === flagValue)
  if (sandbox === undefined)
    throw new UsageError(`--sandbox: '${flagValue}' is not accepted`, `use ${SANDBOX_SETTINGS.join(', ')}`)
  if (node.sources.sandbox === 'environment' && node.config.sandbox !== sandbox)
    throw new UsageError(`SWARM_SANDBOX is set to ${node.config.sandbox}`, 'unset it, then repeat the command')
  if (!canWriteOrCreate(node.dataDir))
    throw internalError('ERR_CONFIG_FILE', `${node.dataDir} cannot be written`, USE_LOCAL_DISK)
  const runningSetting =
    client && (await responseJson(client.settings.$get())).settings.find(({ key }) => key === 'sandbox')
  const needsRestart = client !== undefined && runningSetting?.value !== sandbox
  if (needsRestart && (runningSetting?.source === 'flag' || runningSetting?.source === 'environment'))
    throw internalError(
      'ERR_SANDBOX_FIXED',
      `the running node was started with ${runningSetting.source === 'flag' ? '--sandbox ' : 'SWARM_SANDBOX='}${runningSetting.value}, so nothing was changed`,
      'stop it with `swarm stop`, repeat this command, and start it without that'
    )
  const file = configFileOf(node.dataDir)
  const saved = readSavedSettings(file)['sandbox'] as typeof sandbox | undefined
  patchConfigFile(file, { sandbox })
  if (sandbox !== 'full') for (const line of CONSENT) err.line(line)
  if (!needsRestart) return
  const previousStatus = await responseJson(client.status.$get())
  await responseJson(client.shutdown.$post({ json: { force: false, restart: true } })).catch((error: unknown) => {
    patchConfigFile(file, { sandbox: saved })
    throw error
  })
  err.line('restarting the node')
  const status = await waitForRestart(client, previousStatus, backgroundLog(node.dataDir))
  printFields(err, nodeOfferFields(err, status))
  for (const warning of status.warnings) warn(err, plain(warning))
}
