/**
 * `swarm service`: runs the node as a system service, which starts at boot, restarts after a crash, and drains hosted
 * jobs when it is stopped.
 */
import { join } from 'node:path'
import {
  checkConfigPatch,
  type Config,
  configFileOf,
  givenFlags,
  loadConfig,
  type LoadedConfig,
  patchConfigFile
} from '../../../core/config/index.ts'
import { isAlive } from '../../http/socket.ts'
import { COMMANDS_FOLDER, SUGGESTED_COMMANDS } from '../../../core/installation.ts'
import type { ServiceOptions } from '../../service/files.ts'
import { Service } from '../../service/manager.ts'
import type { Invocation } from '../../command/command.ts'
import { configuredSocket, findNode, nodeSelectionFlags } from '../../connection/connect.ts'
import { takeJoinToken } from '../../connection/join-token.ts'
import { deadlineOf, type DrainFlags } from './drain.ts'
import { printFields } from '../../format/table.ts'
import { duration } from '../../format/units.ts'
import { printJson } from '../../terminal/output.ts'
import { checkOwnership } from '../../../core/store/ownership.ts'

export interface InstallFlags extends DrainFlags {
  print?: true
}

/** The default drain deadline. It is short because a system shutdown waits for it too. */
const DEFAULT_DRAIN_DEADLINE_MS = 120_000

export async function installService(invocation: Invocation<InstallFlags>): Promise<void> {
  const { flags, env, output, command } = invocation
  const { dataDir, apiSocket } = flags
  const loaded = loadConfig({ ...givenFlags(command), dataDir, apiSocket }, env)
  const service = new Service(loaded.config.dataDir)
  const options = optionsOf(loaded, env, deadlineOf(flags) ?? DEFAULT_DRAIN_DEADLINE_MS)
  if (flags.print === true) {
    if (output.json) return printJson(output, { file: service.file, text: service.text(options) })
    output.err.line(output.err.colors.dim(service.file))
    return output.out.write(service.text(options))
  }
  const previousState = await service.state()
  const isRunningManually = !previousState.running && (await isAlive(configuredSocket(loaded.config)))
  const isUnchanged = service.isCurrent(options)
  service.assertHasServiceManager(options)
  checkOwnership(loaded.config.dataDir)
  // Save the settings to config.json, where `swarm provider set` can change them later. In the service file they would
  // override every later change.
  const settingsToSave = unsavedSettings(loaded)
  const file = configFileOf(loaded.config.dataDir)
  checkConfigPatch(file, settingsToSave)
  await takeJoinToken(loaded, env, output.err)
  if (Object.keys(settingsToSave).length > 0) patchConfigFile(file, settingsToSave)
  // Install only after saving, because the node reads its settings once, at startup.
  await service.install(options, !isRunningManually)
  const state = await service.state()
  if (output.json) return printJson(output, { ...state, settings: Object.keys(settingsToSave) })
  const { line } = output.err
  line(`installed ${service.name} (${service.file}); it starts the node at boot and after a crash`)
  if (Object.keys(settingsToSave).length > 0)
    line(
      `settings from flags and environment variables are saved in config.json: ${Object.keys(settingsToSave).join(', ')}`
    )
  line(
    `when it is stopped, hosted jobs can keep running for ${duration(deadlineOf(flags) ?? DEFAULT_DRAIN_DEADLINE_MS)} (--deadline)`
  )
  if (isRunningManually)
    line(
      `a manually started node is running; switch to the service with: swarm stop --when-idle${nodeSelectionFlags(flags)} && ${service.manualCommands.start}`
    )
  else if (previousState.running && (!isUnchanged || Object.keys(settingsToSave).length > 0))
    line(`the running node keeps its settings until you run: ${service.manualCommands.restart}`)
  if (service.caveat !== undefined) line(service.caveat)
  line(`log: ${service.manualCommands.log}`)
}

export async function removeService({ flags, env, output }: Invocation<unknown>): Promise<void> {
  const { dataDir } = await findNode(flags, env)
  const service = new Service(dataDir)
  const removed = await service.remove()
  if (output.json) return printJson(output, { removed, file: service.file })
  output.err.line(
    removed
      ? `stopped and removed ${service.name} (${service.file}); ${dataDir} was kept`
      : `no service is installed for ${dataDir}`
  )
}

export async function showService({ flags, env, output }: Invocation<unknown>): Promise<void> {
  const { dataDir } = await findNode(flags, env)
  const service = new Service(dataDir)
  const state = await service.state()
  if (output.json) return printJson(output, state)
  if (!state.installed)
    return output.out.line(
      `no service is installed for ${dataDir}; install one: ${SUGGESTED_COMMANDS.swarm} service install`
    )
  printFields(output.out, {
    service: `${state.name}  ${state.file}`,
    'at boot': state.enabled ? 'starts' : `disabled; enable it with: ${SUGGESTED_COMMANDS.swarm} service install`,
    now: state.running ? 'runs' : `not running; start it with: ${service.manualCommands.start}`,
    log: service.manualCommands.log
  })
}

/** Returns the settings given by flags or environment variables, which are not in config.json yet. */
function unsavedSettings({ config, sources }: LoadedConfig): Partial<Config> {
  const given = Object.entries(config).filter(([key]) => {
    const source = sources[key as keyof Config]
    return (source === 'flag' || source === 'environment') && key !== 'dataDir' && key !== 'apiSocket'
  })
  return Object.fromEntries(given) as Partial<Config>
}

/**
 * Builds the service options, including the environment variables that determine which files and programs the node
 * finds. A service does not inherit them.
 */
function optionsOf({ config }: LoadedConfig, env: NodeJS.ProcessEnv, deadlineMs: number): ServiceOptions {
  const names = ['HOME', 'PATH', 'XDG_DATA_HOME', 'XDG_STATE_HOME', 'XDG_CACHE_HOME']
  const inheritedEnv = names.flatMap((name): Array<[string, string]> => {
    const value = env[name] ?? ''
    return value === '' ? [] : [[name, value]]
  })
  const { dataDir, apiSocket } = config
  return {
    swarm: join(COMMANDS_FOLDER, 'swarm'),
    dataDir,
    deadlineMs,
    env: {
      ...Object.fromEntries(inheritedEnv),
      SWARM_DATA_DIR: dataDir,
      ...(apiSocket === undefined ? {} : { SWARM_API_SOCKET: apiSocket })
    }
  }
}
