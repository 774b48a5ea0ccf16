/** Starts a testnet's node in its network namespace, and reads its log. */
import { spawn } from 'node:child_process'
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { identifyProcess, type ProcessId } from '../../node/machine/privileged/host/process-table.ts'
import { TestnetError } from './command.ts'
import type { NodePlan } from './plan.ts'
import { inNamespace, SWARM, testnetEnvironment } from './process.ts'

/** Runs `swarm start` for a node. Its output goes to `<dataDir>/node.log`, and it outlives this process. */
export function startNode(plan: NodePlan, bootstrap: string[]): ProcessId {
  mkdirSync(plan.dataDir, { recursive: true, mode: 0o700 })
  const log = openSync(join(plan.dataDir, 'node.log'), 'a', 0o600)
  const env = testnetEnvironment({
    // Stop the launcher from loading the clone's `.env`.
    ...(plan.main === undefined ? { SWARM_DOT_ENV: '/dev/null' } : {}),
    ...plan.env,
    ...(bootstrap.length > 0 ? { SWARM_BOOTSTRAP: bootstrap.join(',') } : {})
  })
  const swarm = plan.main === undefined ? [SWARM] : [process.execPath, plan.main]
  const [file, ...args] = inNamespace(plan.namespace, [...(plan.launcher ?? swarm), 'start'])
  const child = spawn(file ?? 'nsenter', args, { env, stdio: ['ignore', log, log], detached: true })
  closeSync(log)
  child.unref()
  const id = child.pid === undefined ? undefined : identifyProcess(child.pid)
  if (id === undefined) throw new TestnetError('ERR_TESTNET_START', `${plan.name} did not start:\n${logTail(plan)}`)
  return id
}

/** The last lines of a node's log, for error messages. */
export function logTail(plan: NodePlan, lines = 20): string {
  try {
    return readFileSync(join(plan.dataDir, 'node.log'), 'utf8').split('\n').slice(-lines).join('\n')
  } catch {
    return '(no log)'
  }
}
