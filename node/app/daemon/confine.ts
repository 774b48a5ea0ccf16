/**
 * The last part of `swarm start` that runs as root in a confined start. Builds the confinement plan, then execs the
 * monitor: the privileged process that starts the confined node.
 */
import { existsSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, isAbsolute, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { SwarmError } from '../../../protocol/errors.ts'
import { GIVEN_COPY } from '../../core/code/copies.ts'
import type { Config, LoadedConfig } from '../../core/config/index.ts'
import { defaultDataDir } from '../../core/config/paths.ts'
import { makeFolderSync } from '../../core/disk/folder.ts'
import { recoverAll } from '../../core/state/last-good.ts'
import { checkNotRestoring } from '../../core/disk/restored.ts'
import { checkDisk } from '../../core/disk/unwritable.ts'
import { homeFolder } from '../../core/disk/user-folders.ts'
import { CODE_FOLDER, COPY, INSTALLED_IN, ROOT } from '../../core/installation.ts'
import { checkNetworkNotLost } from '../../core/networks/networks.ts'
import { FIRST_START, firstStartAt } from '../../core/offering/lifetime.ts'
import { holderOf } from '../../core/store/holder.ts'
import { takeOwnership } from '../../core/store/ownership.ts'
import { policyOf } from '../../jobs/running/host/policy.ts'
import { environmentOfNode, findEnvironment } from '../../lease/environment/environment.ts'
import type { PythonEnvironment } from '../../lease/environment/python.ts'
import { LOCKED_PYTHONS } from '../../lease/environment/python-lock.ts'
import { addStartupFiles } from '../../lease/environment/startup-files.ts'
import { SandboxPaths } from '../../lease/sandbox/spec.ts'
import { ownerName } from '../../lease/work/names.ts'
import type { Policy } from '../../machine/privileged/arguments/policy.ts'
import { runSmi } from '../../machine/privileged/gpu/smi.ts'
import { confinedFolder } from '../../machine/privileged/monitor/confined.ts'
import { MONITOR_PLAN_VARIABLE, type MonitorConfig } from '../../machine/privileged/monitor/plan.ts'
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
import { confinementBlocker } from './confinable.ts'
import { tryConfined } from './confined-trial.ts'
import { packStart } from './confined-start.ts'
import { saveEarlierGrants } from './earlier-grants.ts'
import { withOwnLayers } from './own-layers.ts'
import { ownerInputs } from './owner-inputs.ts'

const CANNOT_CONFINE = 'this node cannot be confined: '
const MAIN = fileURLToPath(new URL('../cli/main.ts', import.meta.url))
const MONITOR = fileURLToPath(new URL('../../machine/privileged/monitor/main.ts', import.meta.url))
const BUNDLED_MONITOR = join(CODE_FOLDER, 'bundle', 'monitor.js')
/** The monitor is mostly idle, so these flags save the memory of V8's compilers and of a large young generation. */
const MONITOR_FLAGS = ['--disable-sigusr1', '--no-opt', '--no-maglev', '--no-sparkplug', '--max-semi-space-size=1']

/**
 * Has no side effects.
 * @throws CliError if this node cannot be confined
 */
export async function checkConfinable(config: Config): Promise<void> {
  const problem = await confinementBlocker(config)
  if (problem !== undefined) throw cannotConfineError(problem)
}

/** Replaces this process with the monitor, so that no npm package stays loaded in a root process. */
export async function execMonitor(loaded: LoadedConfig, socket: string, env: NodeJS.ProcessEnv): Promise<never> {
  if (process.execve === undefined) throw cannotConfineError('it needs Node.js 24')
  const plan = await buildPlan(loaded, socket, env)
  await notifyStarting(socket)
  const argv = [process.execPath, ...MONITOR_FLAGS, '--', existsSync(BUNDLED_MONITOR) ? BUNDLED_MONITOR : MONITOR]
  return process.execve(process.execPath, argv, { ...env, [MONITOR_PLAN_VARIABLE]: JSON.stringify(plan) })
}

/**
 * Confines a node that serves strangers, if a trial shows that its jobs and GPUs still work then. Resolves only if it
 * stays unconfined, with the reason.
 */
export async function confineIfPossible(loaded: LoadedConfig, socket: string, env: NodeJS.ProcessEnv): Promise<string> {
  // Confinement lasts, so a private network whose secret is lost must not be taken for a public one.
  checkNetworkNotLost(loaded.config.dataDir, loaded.config.network)
  const problem = await tryConfined(loaded.config, env)
  if (problem !== undefined) return problem
  try {
    return await execMonitor({ ...loaded, config: { ...loaded.config, confine: true } }, socket, env)
  } catch (error) {
    // The trial has its own directories, so the plan can still refuse those of this node.
    if (!(error instanceof SwarmError) || error.code !== 'ERR_CANNOT_CONFINE') throw error
    return error.message.replace(CANNOT_CONFINE, '')
  }
}

async function buildPlan(loaded: LoadedConfig, socket: string, env: NodeJS.ProcessEnv): Promise<MonitorConfig> {
  const { dataDir } = loaded.config
  checkUsable(dataDir)
  const [inputs, policy, environment] = await Promise.all([
    ownerInputs(loaded.config, env),
    policyOf(loaded.config),
    environmentOfNode(loaded.config),
    // NVIDIA's device nodes are created on first use by root.
    runSmi('nvidia-smi', ['-L'])
  ])
  const config = withOwnLayers(loaded.config)
  // Mark the data directory as Swarm's first, or the directories created next would look like the user's own files.
  takeOwnership(dataDir)
  const filesystemView = buildFilesystemView(makePaths(config, policy, inputs.readOnly, env))
  await makeOwnFolder(dirname(socket))
  await saveEarlierGrants(dataDir)
  importRootSettings(dataDir, loaded)
  const hostDir = join(dataDir, 'host')
  const uid = nodeUidOf(dataDir)
  if (environment !== undefined) await prepareEnvironments(environment)
  return {
    owner: pinnedOwner(hostDir, () => ownerName(loadPeerId(dataDir))),
    stateDir: hostDir,
    policy: { ...policy, nodeUid: uid },
    node: {
      uid,
      view: filesystemView,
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

/**
 * Checks that no restore is in progress, and that the data directory is on a usable disk and not in use. The node
 * checks this too, but only after root has written to the directory.
 */
function checkUsable(dataDir: string): void {
  checkNotRestoring(dataDir)
  checkDisk(dataDir)
  const holder = holderOf(dataDir)
  if (holder === undefined) return
  const message = `the data directory ${dataDir} is in use by the node with pid ${holder}`
  throw internalError('ERR_NODE_RUNS', message, '`swarm stop` stops it; a second node needs its own --data-dir')
}

/**
 * Adds Swarm's startup files to the Python environments. An unconfined node does this at its first job, but a confined
 * one cannot write there.
 */
async function prepareEnvironments(nodeEnvironment: PythonEnvironment): Promise<void> {
  const dataDir = dirname(dirname(nodeEnvironment.path))
  const otherEnvironments = await Promise.all(LOCKED_PYTHONS.map((python) => findEnvironment({ dataDir, python })))
  for (const environment of [nodeEnvironment, ...otherEnvironments])
    if (environment !== undefined) await addStartupFiles(environment, SandboxPaths.swarm).catch(() => {})
}

function loadPeerId(dataDir: string): string {
  recoverAll(dataDir)
  return loadOrCreateIdentity(join(dataDir, 'identity.key')).peer
}

/**
 * Lists the paths that the confined node can access. Also creates the directories that root relies on, because the node
 * could otherwise create a missing one and plant a Python interpreter there.
 */
function makePaths(
  { dataDir, environmentsDir }: { dataDir: string; environmentsDir: string },
  policy: Policy,
  ownersFiles: string[],
  env: NodeJS.ProcessEnv
): Paths {
  const hostDir = join(dataDir, 'host')
  const dataDirs = [dataDir, defaultDataDir()]
  const environments = dataDirs.map((folder) => join(folder, 'environments'))
  const isNodePrivate =
    isWithin(environmentsDir, dataDir) && !environments.some((folder) => isWithin(environmentsDir, folder))
  const layers = isNodePrivate ? [] : [environmentsDir]
  for (const folder of [...dataDirs, hostDir]) makeFolderSync(folder, 0o700)
  for (const folder of [...environments, ...layers]) makeFolderSync(folder, 0o755)
  const codeDirs = COPY === undefined ? [ROOT, join(ROOT, 'node_modules')] : [dirname(dirname(ROOT))]
  // The node watches the installation for new versions. npm replaces a package's whole directory, so expose its parent.
  const installDir = basename(dirname(INSTALLED_IN)) === 'node_modules' ? dirname(INSTALLED_IN) : INSTALLED_IN
  const isPublic = [installDir, INSTALLED_IN].every((folder) => (statSync(folder).mode & 0o004) !== 0)
  const smiPaths = (env['PATH'] ?? '')
    .split(':')
    .filter(isAbsolute)
    .map((folder) => join(folder, 'nvidia-smi'))
  return {
    writable: [dataDir, ...layers],
    readOnly: [process.execPath, ...codeDirs, ...(isPublic ? [] : [installDir]), ...environments, ...ownersFiles],
    // The system's nvidia-smi gets no mount of its own, because a driver update replaces that file.
    public: [
      installDir,
      ...policy.readOnly.map(({ path }) => path),
      ...smiPaths.filter((file) => !/^\/(?:usr|s?bin)\//.test(file))
    ],
    closed: [hostDir],
    homes: [homeFolder(env)]
  }
}

function buildFilesystemView(paths: Paths): ViewEntry[] {
  try {
    return viewOf(paths)
  } catch (error) {
    throw cannotConfineError((error as Error).message)
  }
}

function nodeVariables(dataDir: string): NodeJS.ProcessEnv {
  const confinedDir = confinedFolder(dataDir)
  return {
    [GIVEN_COPY]: ROOT,
    [FIRST_START]: String(firstStartAt()),
    TMPDIR: join(confinedDir, 'tmp'),
    XDG_CACHE_HOME: join(confinedDir, 'cache'),
    NODE_COMPILE_CACHE: join(confinedDir, 'cache', 'node')
  }
}

function cannotConfineError(problem: string): CliError {
  const hint =
    'to run it as root, without serving strangers, leave out --confine and SWARM_CONFINE, and run: swarm config unset confine'
  return internalError('ERR_CANNOT_CONFINE', CANNOT_CONFINE + problem, hint)
}
