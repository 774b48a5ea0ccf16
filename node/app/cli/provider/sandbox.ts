/** `swarm provider set --sandbox`. A node chooses its sandbox and protects its API when it starts, so it has to restart. */
import { configFileOf, patchConfigFile } from '../../../core/config/index.ts'
import { CONSENT, SANDBOX_SETTINGS } from '../../../core/offering/sandbox.ts'
import { answer, type ApiClient } from '../../http/client.ts'
import { internalError, UsageError } from '../../command/errors.ts'
import { backgroundLog, type NodePlace } from '../../connection/connect.ts'
import { newStatus } from '../../connection/node-process.ts'
import { printFields } from '../../format/table.ts'
import { offer } from '../own-node/status.ts'
import { plain } from '../../format/text.ts'
import { type Sink, warn } from '../../terminal/output.ts'
import { USE_LOCAL_DISK } from '../../../core/disk/shared-folder.ts'
import { canWriteOrCreate } from '../../../core/disk/unwritable.ts'
import { readSavedSettings } from '../../../core/config/file.ts'

/** @throws CliError if the running node cannot restart with it. Nothing has changed then. */
export async function setSandbox(
  typed: string,
  place: NodePlace,
  client: ApiClient | undefined,
  err: Sink
): Promise<void> {
  const sandbox = SANDBOX_SETTINGS.find((word) => word === typed)
  if (sandbox === undefined)
    throw new UsageError(`--sandbox: '${typed}' is not accepted`, `use ${SANDBOX_SETTINGS.join(', ')}`)
  if (place.sources.sandbox === 'environment' && place.config.sandbox !== sandbox)
    throw new UsageError(`SWARM_SANDBOX is set to ${place.config.sandbox}`, 'unset it, then repeat the command')
  if (!canWriteOrCreate(place.dataDir))
    throw internalError('ERR_CONFIG_FILE', `${place.dataDir} cannot be written`, USE_LOCAL_DISK)
  const running = client && (await answer(client.settings.$get())).settings.find(({ key }) => key === 'sandbox')
  const restarts = client !== undefined && running?.value !== sandbox
  if (restarts && (running?.source === 'flag' || running?.source === 'environment'))
    throw internalError(
      'ERR_SANDBOX_FIXED',
      `the running node was started with ${running.source === 'flag' ? '--sandbox ' : 'SWARM_SANDBOX='}${running.value}, so nothing was changed`,
      'stop it with `swarm stop`, repeat this command, and start it without that'
    )
  const file = configFileOf(place.dataDir)
  const saved = readSavedSettings(file)['sandbox'] as typeof sandbox | undefined
  patchConfigFile(file, { sandbox })
  if (sandbox !== 'full') for (const line of CONSENT) err.line(line)
  if (!restarts) return
  const before = await answer(client.status.$get())
  await answer(client.shutdown.$post({ json: { force: false, restart: true } })).catch((error: unknown) => {
    patchConfigFile(file, { sandbox: saved })
    throw error
  })
  err.line('restarting the node')
  const status = await newStatus(client, before, backgroundLog(place.dataDir))
  printFields(err, offer(err, status))
  for (const warning of status.warnings) warn(err, plain(warning))
}
