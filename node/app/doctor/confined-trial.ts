/** Starts a confined node of its own, without a network, and has it test the GPUs and run a job. */
import { execFile } from 'node:child_process'
import { readdir, rm, rmdir } from 'node:fs/promises'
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
import { PROGRAM } from '../connection/background.ts'
import { whyNotConfined } from '../daemon/confinable.ts'
import { answer, apiClient } from '../http/client.ts'
import { isAlive, socketPath } from '../http/socket.ts'

const run = promisify(execFile)

/** For each of the start, the GPU test, the job and the stop. */
const STEP_MS = 120_000
const POLL_MS = 200
/** Runs a program that has only loopback, and stops if this process dies. */
const APART = ['--pdeathsig', 'TERM', 'unshare', '--net', 'sh', '-ec', 'ip link set lo up; exec "$@"', 'sh']
const START = [
  ...['start', '--confine', '--network', 'trial', '--listen', '/ip4/127.0.0.1/tcp/0', '--allow', 'me'],
  ...['--no-mdns', '--no-map-ports', '--no-public-dht', '--notify', 'none', '--no-build']
]
const JOB = [
  ...['run', '--yes', '--ray', 'none', '--memory', '150MB', '--wait', '1m', '--timeout', 'bids=50s'],
  ...['--', 'python', '-c', 'print(6 * 7)']
]

/** Resolves with what failed, or with undefined if confinement works here. */
export async function tryConfined(config: Config, env: NodeJS.ProcessEnv = process.env): Promise<string | undefined> {
  const root = join(stateDir(), 'trials')
  const remove = (name: string) => rm(join(root, name), { recursive: true, force: true }).catch(() => {})
  try {
    const problem = await whyNotConfined(config)
    if (problem !== undefined) return problem
    if (config.offer && (await environmentOfNode(config)) === undefined) return '`swarm setup` has not run yet'
    for (const name of await readdir(root).catch(() => [])) if (!isRunning(Number(name))) await remove(name)
    await trial(config, env, join(root, String(process.pid)))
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

async function trial(config: Config, outer: NodeJS.ProcessEnv, dir: string): Promise<void> {
  const dataDir = join(dir, 'node')
  const cwd = join(dir, 'job')
  await makeFolder(cwd, 0o700)
  // The paths are all named, because a clone's .env may have those of the real node.
  const env = {
    ...Object.fromEntries(Object.entries(outer).filter(([name]) => !name.startsWith('SWARM_'))),
    SWARM_DATA_DIR: dataDir,
    SWARM_API_SOCKET: socketPath(dataDir),
    SWARM_EVENT_LOG: join(dataDir, 'events.ndjson'),
    SWARM_ENVIRONMENTS_DIR: join(dataDir, 'environments', 'layers'),
    SWARM_OFFER: String(config.offer),
    SWARM_PYTHON: config.python,
    SWARM_GPU_IDS: config.gpuIds?.join(',')
  }
  const node = run('setpriv', [...APART, ...PROGRAM, ...START], { cwd, env })
  const exited = node.then(() => Promise.reject(new Error('the node exited')))
  const ended = exited.catch(() => true)
  const waitFor = async (what: string, isDone: () => Promise<boolean>): Promise<void> => {
    if (!(await until(() => Promise.race([exited, isDone()]), STEP_MS, POLL_MS)))
      throw new Error(`${what} took more than ${STEP_MS / 1000} s`)
  }
  try {
    await waitFor('the start', () => isAlive(env.SWARM_API_SOCKET))
    // A relay runs no jobs.
    if (!config.offer) return
    const { devices } = await detectResources(dataDir, { gpuIds: config.gpuIds })
    await waitFor('the GPU test', () => havePassed([...devices.keys()], env.SWARM_API_SOCKET, env.SWARM_EVENT_LOG))
    const { stdout } = await run('setpriv', [...APART, ...PROGRAM, ...JOB], { cwd, env, timeout: STEP_MS })
    if (!/\b42$/m.test(stdout)) throw new Error('the output of the job did not arrive')
  } finally {
    node.child.kill()
    if ((await within(STEP_MS, ended)) === undefined) node.child.kill('SIGKILL')
  }
}

/** @param gpus those that root sees. @throws if the node has lost one of them */
async function havePassed(gpus: readonly string[], socket: string, eventLog: string): Promise<boolean> {
  const { provider } = await answer(
    apiClient(socket).status.$get({}, { init: { signal: AbortSignal.timeout(STEP_MS) } })
  )
  const { units, withheld = [], runtimeMissing } = provider.settings
  if (runtimeMissing !== '') throw new Error(runtimeMissing)
  if (withheld.length > 0) throw new Error(withheld.map(withheldText).join('; '))
  if (!gpus.every((gpu) => units.some(({ unit }) => unit === gpu))) throw new Error('a confined node misses a GPU')
  const passed = readText(eventLog).match(/^.*"gpu:passed".*\}$/gm) ?? []
  return gpus.every((gpu) => passed.some((line) => (JSON.parse(line) as LogEvent)['unit'] === gpu))
}
