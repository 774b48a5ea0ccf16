/** `swarm service`: starts the node at boot and after a crash, and lets the jobs of others end when it is stopped. */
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
import { COMMANDS_FOLDER, TYPED } from '../../../core/installation.ts'
import type { ServiceOptions } from '../../service/files.ts'
import { Service } from '../../service/manager.ts'
import type { Invocation } from '../../command/command.ts'
import { configuredSocket, findNode, placeFlags } from '../../connection/connect.ts'
import { takeJoinToken } from '../../connection/join-token.ts'
import { deadlineOf, type DrainFlags } from './drain.ts'
import { printFields } from '../../format/table.ts'
import { duration } from '../../format/units.ts'
import { printJson } from '../../terminal/output.ts'
import { checkOwnership } from '../../../core/store/ownership.ts'

export interface InstallFlags extends DrainFlags {
  print?: true
}

/** A shutdown of the machine waits this long too, so it is short. */
const DEADLINE_MS = 120_000

export async function installService(invocation: Invocation<InstallFlags>): Promise<void> {
  const { flags, env, output, command } = invocation
  const { dataDir, apiSocket } = flags
  const loaded = loadConfig({ ...givenFlags(command), dataDir, apiSocket }, env)
  const service = new Service(loaded.config.dataDir)
  const options = optionsOf(loaded, env, deadlineOf(flags) ?? DEADLINE_MS)
  if (flags.print === true) {
    if (output.json) return printJson(output, { file: service.file, text: service.text(options) })
    output.err.line(output.err.colors.dim(service.file))
    return output.out.write(service.text(options))
  }
  const before = await service.state()
  const runsByHand = !before.running && (await isAlive(configuredSocket(loaded.config)))
  const isSame = service.isCurrent(options)
  service.throwWithoutManager(options)
  checkOwnership(loaded.config.dataDir)
  // There `swarm provider set` can change them later. In the service's own file they would always win.
  const kept = givenSettings(loaded)
  const file = configFileOf(loaded.config.dataDir)
  checkConfigPatch(file, kept)
  await takeJoinToken(loaded, env, output.err)
  if (Object.keys(kept).length > 0) patchConfigFile(file, kept)
  // Only now, because the node reads its settings once, when it starts.
  await service.install(options, !runsByHand)
  const state = await service.state()
  if (output.json) return printJson(output, { ...state, settings: Object.keys(kept) })
  const { line } = output.err
  line(`installed ${service.name} (${service.file}); it starts the node at boot and after a crash`)
  if (Object.keys(kept).length > 0)
    line(`settings from flags and environment variables are saved in config.json: ${Object.keys(kept).join(', ')}`)
  line(
    `when it is stopped, hosted jobs can keep running for ${duration(deadlineOf(flags) ?? DEADLINE_MS)} (--deadline)`
  )
  if (runsByHand)
    line(
      `a manually started node is running; switch to the service with: swarm stop --when-idle${placeFlags(flags)} && ${service.typed.start}`
    )
  else if (before.running && (!isSame || Object.keys(kept).length > 0))
    line(`the running node keeps its settings until you run: ${service.typed.restart}`)
  if (service.caveat !== undefined) line(service.caveat)
  line(`log: ${service.typed.log}`)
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
    return output.out.line(`no service is installed for ${dataDir}; install one: ${TYPED.swarm} service install`)
  printFields(output.out, {
    service: `${state.name}  ${state.file}`,
    'at boot': state.enabled ? 'starts' : `disabled; enable it with: ${TYPED.swarm} service install`,
    now: state.running ? 'runs' : `not running; start it with: ${service.typed.start}`,
    log: service.typed.log
  })
}

/** Settings that were given for this command and are not in config.json yet. */
function givenSettings({ config, sources }: LoadedConfig): Partial<Config> {
  const given = Object.entries(config).filter(([key]) => {
    const source = sources[key as keyof Config]
    return (source === 'flag' || source === 'environment') && key !== 'dataDir' && key !== 'apiSocket'
  })
  return Object.fromEntries(given) as Partial<Config>
}

/** The variables that decide which files and programs a node finds. A service has none of them by itself. */
function optionsOf({ config }: LoadedConfig, env: NodeJS.ProcessEnv, deadlineMs: number): ServiceOptions {
  const names = ['HOME', 'PATH', 'XDG_DATA_HOME', 'XDG_STATE_HOME', 'XDG_CACHE_HOME']
  const kept = names.flatMap((name): Array<[string, string]> => {
    const value = env[name] ?? ''
    return value === '' ? [] : [[name, value]]
  })
  const { dataDir, apiSocket } = config
  return {
    swarm: join(COMMANDS_FOLDER, 'swarm'),
    dataDir,
    deadlineMs,
    env: {
      ...Object.fromEntries(kept),
      SWARM_DATA_DIR: dataDir,
      ...(apiSocket === undefined ? {} : { SWARM_API_SOCKET: apiSocket })
    }
  }
}
