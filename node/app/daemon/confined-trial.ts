/**
 * Tests confinement end to end: starts a temporary confined node without network access, which tests the GPUs and runs
 * a job.
 */
import { execFile } from 'node:child_process'
import { mkdtempDisposable, readdir, rm, rmdir } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Config } from '../../core/config/index.ts'
import { stateDir } from '../../core/config/paths.ts'
import { isAlive as isRunning } from '../../core/disk/file-lock.ts'
import { makeFolder } from '../../core/disk/folder.ts'
import type { LogEvent } from '../../core/events/events.ts'
import { within } from '../../core/waiting.ts'
import { environmentOfNode } from '../../lease/environment/environment.ts'
import { withheldText } from '../../lease/gpus/withheld.ts'
import { detectResources } from '../../machine/gpu/resources.ts'
import { readText } from '../../machine/privileged/host/read.ts'
import { until } from '../../machine/privileged/host/wait.ts'
import { CLI_ARGV } from '../connection/background.ts'
import { confinementBlocker } from './confinable.ts'
import { responseJson, apiClient } from '../http/client.ts'
import { isAlive } from '../http/socket.ts'

const run = promisify(execFile)

/** The timeout of each phase: startup, the GPU test, the job and shutdown. */
const PHASE_TIMEOUT_MS = 120_000
const POLL_MS = 200
/** setpriv arguments that run a program with only a loopback interface, and terminate it if this process dies. */
const ISOLATION_ARGS = ['--pdeathsig', 'TERM', 'unshare', '--net', 'sh', '-ec', 'ip link set lo up; exec "$@"', 'sh']
const START_ARGS = [
  ...['start', '--confine', '--network', 'trial', '--listen', '/ip4/127.0.0.1/tcp/0', '--allow', 'me'],
  ...['--no-mdns', '--no-map-ports', '--no-public-dht', '--notify', 'none', '--no-build']
]
const JOB_ARGS = [
  ...['run', '--yes', '--ray', 'none', '--memory', '150MB', '--wait', '1m', '--timeout', 'bids=50s'],
  ...['--', 'python', '-c', 'print(6 * 7)']
]

/** Resolves with an error message, or with undefined if confinement works on this machine. */
export async function tryConfined(config: Config, env: NodeJS.ProcessEnv = process.env): Promise<string | undefined> {
  const root = join(stateDir(), 'trials')
  const remove = (name: string) => rm(join(root, name), { recursive: true, force: true }).catch(() => {})
  try {
    const problem = await confinementBlocker(config)
    if (problem !== undefined) return problem
    if (config.offer && (await environmentOfNode(config)) === undefined) return '`swarm setup` has not run yet'
    for (const name of await readdir(root).catch(() => [])) if (!isRunning(Number(name))) await remove(name)
    await runTestNode(config, env, join(root, String(process.pid)))
    return undefined
  } catch (error) {
    const { stderr, message } = error as Error & { stderr?: string }
    return (stderr || message)
      .trim()
      .split(/\s*\n\s*/)
      .slice(-2)
      .join('; ')
  } finally {
    await remove(String(process.pid))
    await rmdir(root).catch(() => {})
  }
}

async function runTestNode(config: Config, parentEnv: NodeJS.ProcessEnv, dir: string): Promise<void> {
  const dataDir = join(dir, 'node')
  const cwd = join(dir, 'job')
  await makeFolder(cwd, 0o700)
  // The path of the data directory may be too long for a socket.
  await using socketDir = await mkdtempDisposable(join(tmpdir(), 'swarm-trial-'))
  // Set every path explicitly, because a clone's .env may point to those of the real node.
  const env = {
    ...Object.fromEntries(Object.entries(parentEnv).filter(([name]) => !name.startsWith('SWARM_'))),
    SWARM_DATA_DIR: dataDir,
    SWARM_API_SOCKET: join(socketDir.path, 'api.sock'),
    SWARM_EVENT_LOG: join(dataDir, 'events.ndjson'),
    SWARM_ENVIRONMENTS_DIR: join(dataDir, 'environments', 'layers'),
    SWARM_OFFER: String(config.offer),
    SWARM_PYTHON: config.python,
    SWARM_GPU_IDS: config.gpuIds?.join(',')
  }
  const node = run('setpriv', [...ISOLATION_ARGS, ...CLI_ARGV, ...START_ARGS], { cwd, env })
  const exited = node.then(() => Promise.reject(new Error('the node exited')))
  const ended = exited.catch(() => true)
  const waitFor = async (phase: string, isDone: () => Promise<boolean>): Promise<void> => {
    if (!(await until(() => Promise.race([exited, isDone()]), PHASE_TIMEOUT_MS, POLL_MS)))
      throw new Error(`${phase} took more than ${PHASE_TIMEOUT_MS / 1000} s`)
  }
  try {
    await waitFor('the start', () => isAlive(env.SWARM_API_SOCKET))
    // A node that is not a provider, such as a relay, runs no jobs.
    if (!config.offer) return
    const { devices } = await detectResources(dataDir, { gpuIds: config.gpuIds })
    await waitFor('the GPU test', () => haveGpusPassed([...devices.keys()], env.SWARM_API_SOCKET, env.SWARM_EVENT_LOG))
    const { stdout } = await run('setpriv', [...ISOLATION_ARGS, ...CLI_ARGV, ...JOB_ARGS], {
      cwd,
      env,
      timeout: PHASE_TIMEOUT_MS
    })
    if (!/\b42$/m.test(stdout)) throw new Error('the output of the job did not arrive')
  } finally {
    node.child.kill()
    if ((await within(PHASE_TIMEOUT_MS, ended)) === undefined) node.child.kill('SIGKILL')
  }
}

/**
 * Whether all GPUs have passed the node's GPU test.
 * @param gpus the GPUs that root sees
 * @throws if the confined node cannot use one of them
 */
async function haveGpusPassed(gpus: readonly string[], socket: string, eventLog: string): Promise<boolean> {
  const { provider } = await responseJson(
    apiClient(socket).status.$get({}, { init: { signal: AbortSignal.timeout(PHASE_TIMEOUT_MS) } })
  )
  const { units, withheld = [], runtimeMissing } = provider.settings
  if (runtimeMissing !== '') throw new Error(runtimeMissing)
  if (withheld.length > 0) throw new Error(withheld.map(withheldText).join('; '))
  if (!gpus.every((gpu) => units.some(({ unit }) => unit === gpu))) throw new Error('a confined node misses a GPU')
  const passedEvents = readText(eventLog).match(/^.*"gpu:passed".*\}$/gm) ?? []
  return gpus.every((gpu) => passedEvents.some((line) => (JSON.parse(line) as LogEvent)['unit'] === gpu))
}
