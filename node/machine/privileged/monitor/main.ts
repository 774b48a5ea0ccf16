/**
 * The monitor: the part of a confined node that keeps root. `swarm start` execs this program, so it has the pid that
 * terminals and service managers know. It starts the node, serves its privileged operations ("verbs"), and cleans up
 * after it. If the monitor is killed, the kernel kills the node, and the next start cleans up.
 */
import { spawnSync } from 'node:child_process'
import { fstatSync, lstatSync, openSync, rmSync } from 'node:fs'
import { constants } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { tool } from '../host/command.ts'
import { RESTART_CODE } from './confined.ts'
import { serveGrants } from './grants/server.ts'
import { launch } from './launch.ts'
import { copyOutput } from './output.ts'
import { MONITOR_PLAN_VARIABLE, type MonitorConfig } from './plan.ts'
import { NODE_STDIO, serveVerbs } from './rpc/server.ts'
import { forwardSignals } from './signals.ts'
import { killLeftovers } from './user.ts'
import { liveCopy } from './live-copy.ts'

/** The exit code of `swarm` for an internal error. */
const INTERNAL_ERROR_CODE = 120
const OUTPUT_DRAIN_MS = 2000

/** Resolves when the node has exited and has been cleaned up. */
async function runNode({ node, owner, stateDir, policy, copied: pathsToCopy }: MonitorConfig) {
  lockStateDir(stateDir)
  await killLeftovers(node.uid)
  await using cleanup = new AsyncDisposableStack()
  const copy = (path: string): number => cleanup.adopt(liveCopy(path, stateDir), ({ close }) => close()).fd
  const files = Object.fromEntries(pathsToCopy.map((path) => [path, copy(path)]))
  const { child, confined, run } = launch({ ...node, files, env: { ...process.env, ...node.env } }, NODE_STDIO)
  const rpcServer = serveVerbs(child, { owner, stateDir, policy })
  const exited = new Promise((resolve) => child.once('exit', resolve))
  const signals = forwardSignals(child)
  const outputDrained = Promise.allSettled([
    copyOutput(child.stdout, process.stdout),
    copyOutput(child.stderr, process.stderr)
  ])
  cleanup.defer(async () => await rpcServer.close())
  cleanup.defer(async () => {
    child.kill('SIGKILL')
    await killLeftovers(node.uid)
    rmSync(node.socket, { force: true })
    await Promise.race([outputDrained, delay(OUTPUT_DRAIN_MS)])
  })
  await confined
  const grants = await serveGrants({
    policy,
    stateDir,
    nodePid: child.pid ?? 0,
    nodeUid: node.uid,
    python: tool('python3')
  })
  cleanup.defer(async () => await grants.close())
  run()
  await exited
  if (child.signalCode === null) return { code: child.exitCode ?? INTERNAL_ERROR_CODE, signals }
  process.stderr.write(`the node was ended by ${child.signalCode}\n`)
  return { code: 128 + constants.signals[child.signalCode], signals }
}

/** A second monitor would kill the first one's node. The lock lasts as long as this program has the file open. */
function lockStateDir(stateDir: string): void {
  const fd = openSync(join(stateDir, 'monitor.lock'), 'a', 0o600)
  if (spawnSync(tool('flock'), ['--nonblock', '0'], { env: {}, stdio: [fd] }).status !== 0)
    throw new Error(`another node is using ${stateDir}; \`swarm stop\` stops it`)
}

function restart({ argv, env, logFile }: MonitorConfig['restart'], hasLostTerminal: boolean): void {
  // The shell would follow a symlink. No process of the node is left that could create one after this check.
  if (lstatSync(logFile, { throwIfNoEntry: false })?.isFile() === false) rmSync(logFile)
  const redirect = hasLostTerminal ? ['-c', 'exec "$@" >>"$0" 2>&1 </dev/null', logFile] : []
  process.execve?.('/bin/sh', ['/bin/sh', ...redirect, ...argv], { ...process.env, ...env })
}

function reasonOf(error: unknown): string {
  if (error instanceof SuppressedError) return `${reasonOf(error.suppressed)}; ${reasonOf(error.error)}`
  return (error as Error).message
}

try {
  const plan = JSON.parse(process.env[MONITOR_PLAN_VARIABLE] ?? '') as MonitorConfig
  delete process.env[MONITOR_PLAN_VARIABLE]
  const { code, signals } = await runNode(plan)
  if (code === RESTART_CODE && !signals.has('SIGTERM') && !signals.has('SIGUSR1'))
    restart(plan.restart, signals.has('SIGHUP') && !fstatSync(2).isFile())
  process.exit(code === RESTART_CODE ? 0 : code)
} catch (error) {
  process.stderr.write(`error: ${reasonOf(error)}\n`)
  process.exit(INTERNAL_ERROR_CODE)
}
