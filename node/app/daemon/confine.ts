/** Root's last steps in `swarm start` with the setting `confine`: plans the confinement, and becomes the monitor. */
import { existsSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, isAbsolute, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { GIVEN_COPY } from '../../core/code/copies.ts'
import type { Config, LoadedConfig } from '../../core/config/index.ts'
import { defaultDataDir } from '../../core/config/paths.ts'
import { makeFolderSync } from '../../core/disk/folder.ts'
import { recoverAll } from '../../core/disk/last-good.ts'
import { checkNotRestoring } from '../../core/disk/restored.ts'
import { checkDisk } from '../../core/disk/unwritable.ts'
import { homeFolder } from '../../core/disk/user-folders.ts'
import { CODE_FOLDER, COPY, INSTALLED_IN, ROOT } from '../../core/installation.ts'
import { FIRST_START, firstStartAt } from '../../core/offering/lifetime.ts'
import { holderOf } from '../../core/store/holder.ts'
import { takeOwnership } from '../../core/store/ownership.ts'
import { policyOf } from '../../jobs/running/host/policy.ts'
import { environmentOfNode, findEnvironment } from '../../lease/environment/environment.ts'
import type { PythonEnvironment } from '../../lease/environment/python.ts'
import { LOCKED_PYTHONS } from '../../lease/environment/python-lock.ts'
import { addStartupFiles } from '../../lease/environment/startup-files.ts'
import { Inside } from '../../lease/sandbox/spec.ts'
import { ownerName } from '../../lease/work/names.ts'
import type { Policy } from '../../machine/privileged/arguments/policy.ts'
import { runSmi } from '../../machine/privileged/gpu/smi.ts'
import { confinedFolder } from '../../machine/privileged/monitor/confined.ts'
import { PLAN, type Plan } from '../../machine/privileged/monitor/plan.ts'
import { pinnedOwner } from '../../machine/privileged/monitor/rpc/owner.ts'
import { nodeUidOf } from '../../machine/privileged/monitor/user.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { exposureWarning, type Paths, type ViewEntry, viewOf } from '../../machine/privileged/monitor/view.ts'
import { loadOrCreateIdentity } from '../../network/p2p/identity.ts'
import { startingTool } from '../../network/p2p/outside-starter.ts'
import { type CliError, internalError } from '../command/errors.ts'
import { notifyStarting } from '../connection/background.ts'
import { backgroundLog } from '../connection/connect.ts'
import { makeOwnFolder } from '../http/socket.ts'
import { importRootSettings } from '../setup/confinement.ts'
import { restartCommand } from './again.ts'
import { whyNotConfined } from './confinable.ts'
import { packStart } from './confined-start.ts'
import { withOwnLayers } from './own-layers.ts'
import { ownerInputs } from './owner-inputs.ts'

const MAIN = fileURLToPath(new URL('../cli/main.ts', import.meta.url))
const MONITOR = fileURLToPath(new URL('../../machine/privileged/monitor/main.ts', import.meta.url))
const BUNDLED_MONITOR = join(CODE_FOLDER, 'bundle', 'monitor.js')
/** The monitor mostly waits, so it saves the memory of V8's compilers and of a large young generation. */
const MONITOR_FLAGS = ['--disable-sigusr1', '--no-opt', '--no-maglev', '--no-sparkplug', '--max-semi-space-size=1']

/** Changes nothing. @throws CliError if this node cannot be confined */
export async function checkConfinable(config: Config): Promise<void> {
  const problem = await whyNotConfined(config)
  if (problem !== undefined) throw refusal(problem)
}

/** Replaces this program, so that no npm package stays in root's process. */
export async function becomeMonitor(loaded: LoadedConfig, socket: string, env: NodeJS.ProcessEnv): Promise<never> {
  if (process.execve === undefined) throw refusal('it needs Node.js 24')
  const plan = await planOf(loaded, socket, env)
  await notifyStarting(socket)
  const argv = [process.execPath, ...MONITOR_FLAGS, '--', existsSync(BUNDLED_MONITOR) ? BUNDLED_MONITOR : MONITOR]
  return process.execve(process.execPath, argv, { ...env, [PLAN]: JSON.stringify(plan) })
}

async function planOf(loaded: LoadedConfig, socket: string, env: NodeJS.ProcessEnv): Promise<Plan> {
  const { dataDir } = loaded.config
  checkUsable(dataDir)
  const [inputs, policy, environment] = await Promise.all([
    ownerInputs(loaded.config, env),
    policyOf(loaded.config),
    environmentOfNode(loaded.config),
    // NVIDIA's device nodes appear only when root asks for them.
    runSmi('nvidia-smi', ['-L'])
  ])
  const config = withOwnLayers(loaded.config)
  // Otherwise the new directories would look like the user's own.
  takeOwnership(dataDir)
  const view = checkedView(makePaths(config, policy, inputs.readOnly, env))
  await makeOwnFolder(dirname(socket))
  importRootSettings(dataDir, loaded)
  const host = join(dataDir, 'host')
  const uid = nodeUidOf(dataDir)
  if (environment !== undefined) await prepareEnvironments(environment)
  return {
    owner: pinnedOwner(host, () => ownerName(peerOf(dataDir))),
    stateDir: host,
    policy: { ...policy, nodeUid: uid },
    node: {
      uid,
      view,
      argv: [process.execPath, '--disable-sigusr1', '--preserve-symlinks', '--', MAIN, ...process.argv.slice(2)],
      env: nodeVariables(dataDir),
      socket,
      ports: inputs.ports,
      handover: {
        monitorPid: process.pid,
        dataDir,
        ownersTmp: tmpdir(),
        warnings: [exposureWarning(dataDir)].filter((warning) => warning !== undefined),
        environments: environment === undefined ? join(defaultDataDir(), 'environments') : dirname(environment.path),
        tool: startingTool(),
        start: packStart({ ...loaded, config }, socket)
      }
    },
    copied: inputs.copied,
    restart: { ...restartCommand(), logFile: backgroundLog(dataDir) }
  }
}

/** The node checks this too, but only after root has written to the directory. */
function checkUsable(dataDir: string): void {
  checkNotRestoring(dataDir)
  checkDisk(dataDir)
  const holder = holderOf(dataDir)
  if (holder === undefined) return
  const message = `the data directory ${dataDir} is in use by the node with pid ${holder}`
  throw internalError('ERR_NODE_RUNS', message, '`swarm stop` stops it; a second node needs its own --data-dir')
}

/** An unconfined node does this at its first job. A confined one cannot write there. */
async function prepareEnvironments(own: PythonEnvironment): Promise<void> {
  const dataDir = dirname(dirname(own.path))
  const others = await Promise.all(LOCKED_PYTHONS.map((python) => findEnvironment({ dataDir, python })))
  for (const each of [own, ...others]) if (each !== undefined) await addStartupFiles(each, Inside.swarm).catch(() => {})
}

function peerOf(dataDir: string): string {
  recoverAll(dataDir)
  return loadOrCreateIdentity(join(dataDir, 'identity.key')).peer
}

/** Also creates root's directories, because the node could create one that is missing, and plant a Python there. */
function makePaths(
  { dataDir, environmentsDir }: { dataDir: string; environmentsDir: string },
  policy: Policy,
  ownersFiles: string[],
  env: NodeJS.ProcessEnv
): Paths {
  const host = join(dataDir, 'host')
  const homes = [dataDir, defaultDataDir()]
  const environments = homes.map((folder) => join(folder, 'environments'))
  const isOwn = isWithin(environmentsDir, dataDir) && !environments.some((folder) => isWithin(environmentsDir, folder))
  const layers = isOwn ? [] : [environmentsDir]
  for (const folder of [...homes, host]) makeFolderSync(folder, 0o700)
  for (const folder of [...environments, ...layers]) makeFolderSync(folder, 0o755)
  const code = COPY === undefined ? [ROOT, join(ROOT, 'node_modules')] : [dirname(dirname(ROOT))]
  // The node tells when another version is installed, and npm replaces a package's whole directory.
  const installed = basename(dirname(INSTALLED_IN)) === 'node_modules' ? dirname(INSTALLED_IN) : INSTALLED_IN
  const isPublic = [installed, INSTALLED_IN].every((folder) => (statSync(folder).mode & 0o004) !== 0)
  const smi = (env['PATH'] ?? '')
    .split(':')
    .filter(isAbsolute)
    .map((folder) => join(folder, 'nvidia-smi'))
  return {
    writable: [dataDir, ...layers],
    readOnly: [process.execPath, ...code, ...(isPublic ? [] : [installed]), ...environments, ...ownersFiles],
    // A driver update replaces the system's nvidia-smi, which therefore is no mount of its own.
    public: [
      installed,
      ...policy.readOnly.map(({ path }) => path),
      ...smi.filter((file) => !/^\/(?:usr|s?bin)\//.test(file))
    ],
    closed: [host],
    homes: [homeFolder(env)]
  }
}

function checkedView(paths: Paths): ViewEntry[] {
  try {
    return viewOf(paths)
  } catch (error) {
    throw refusal((error as Error).message)
  }
}

function nodeVariables(dataDir: string): NodeJS.ProcessEnv {
  const own = confinedFolder(dataDir)
  return {
    [GIVEN_COPY]: ROOT,
    [FIRST_START]: String(firstStartAt()),
    TMPDIR: join(own, 'tmp'),
    XDG_CACHE_HOME: join(own, 'cache'),
    NODE_COMPILE_CACHE: join(own, 'cache', 'node')
  }
}

function refusal(problem: string): CliError {
  const hint = 'to run it unconfined, leave out --confine and SWARM_CONFINE, and run: swarm config set confine false'
  return internalError('ERR_CANNOT_CONFINE', `this node cannot be confined: ${problem}`, hint)
}
