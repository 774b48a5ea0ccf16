/**
 * Checks for problems that arise while a node runs: an unclean exit, a machine that is no longer offered, leftover GPU
 * power limits and oversized logs.
 */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { failedStart } from '../../core/disk/failed-start.ts'
import { CONFIRM_COMMAND } from '../../core/state/recoveries.ts'
import { SUGGESTED_COMMANDS } from '../../core/installation.ts'
import { ME, servesFriends } from '../../core/offering/allowed.ts'
import type { NodeStatus } from '../../jobs/node.ts'
import { limitsFile, readLimits } from '../../machine/privileged/gpu/power.ts'
import { Service } from '../service/manager.ts'
import { holderOf } from '../../core/store/holder.ts'
import { defineCheck, fail, pass, type Finding, warn } from './check.ts'
import { sandboxAudience } from '../../core/offering/sandbox.ts'

/** Nodes rotate their logs below this size. */
const MAX_LOG_BYTES = 64 * 2 ** 20

/** The fix for a data directory that was copied from another machine. */
const NEW_KEY_COMMAND = `${SUGGESTED_COMMANDS.swarm} stop && ${SUGGESTED_COMMANDS.swarm} key new && ${SUGGESTED_COMMANDS.swarm} start --detach`

export const lastRun = defineCheck('last-run', 'this node', 'requester', async ({ config, nodeRuns, status }) => {
  const { dataDir } = config
  const { warnings = [], alerts = [] } = status ?? {}
  if (warnings.length + alerts.length > 0)
    return [
      ...warnings.flatMap((text) => warn(text, text.includes('swarm key new') ? NEW_KEY_COMMAND : '')),
      // Omit the fix if it is `swarm doctor` itself: the other checks explain that alert.
      ...alerts.flatMap(({ text, fix }) => warn(text, fix === 'swarm doctor' ? '' : fix))
    ]
  if (nodeRuns && status === undefined) return unresponsiveFindings(dataDir)
  if (nodeRuns) return pass('runs')
  const holder = holderOf(dataDir)
  if (holder !== undefined)
    return fail(
      `process ${holder} holds the data directory ${dataDir} and is not responding`,
      `kill ${holder}   (if that fails: kill -9 ${holder})`
    )
  const startFailure = failedStart(dataDir)
  // Only damaged data is an error. Other causes, such as a bad flag or a port in use, may not affect the next start.
  if (startFailure !== undefined)
    return (startFailure.code.endsWith('_DAMAGED') ? fail : warn)(
      `its last start failed: ${startFailure.message}`,
      `correct that, then start the node: ${SUGGESTED_COMMANDS.swarm} start --detach`
    )
  if (!existsSync(join(dataDir, 'store.pid'))) return pass('not running')
  const leftoverNote = countIn(join(dataDir, 'host', 'records')) === 0 ? '' : ' and left processes and networks behind'
  return warn(
    `the last node was killed${leftoverNote}; the next start cleans up and resumes its jobs`,
    `${SUGGESTED_COMMANDS.swarm} start --detach`
  )
})

function unresponsiveFindings(dataDir: string): Finding[] {
  const pid = holderOf(dataDir)
  const fix =
    pid === undefined
      ? `${SUGGESTED_COMMANDS.swarm} stop --force`
      : `${SUGGESTED_COMMANDS.swarm} stop --force   (if that fails: kill -9 ${pid})`
  return fail('the node is running but not responding', fix)
}

export const offer = defineCheck('offer', 'offered to others', 'provider', async ({ config, status }) => {
  if (!config.offer) return pass('no, as configured (--no-offer)')
  if (status !== undefined) {
    const { notOffered, settings, closed } = status.provider
    const reason = notOffered ?? settings.runtimeMissing
    if (reason === '' && settings.offering) return audienceFindings(status)
    if (closed !== undefined) return pass(`not now: ${reason}`)
    return warn(
      `no, although it is enabled: ${reason}`,
      `${SUGGESTED_COMMANDS.swarm} provider set --offer   (checks again immediately)`
    )
  }
  if (failedStart(config.dataDir) !== undefined) return warn('no: the last start of the node failed', '')
  const service = new Service(config.dataDir)
  if (existsSync(service.file))
    return warn(
      'no: its service is installed, but no node is running',
      `${service.manualCommands.start}   (log: ${service.manualCommands.log})`
    )
  if (!existsSync(join(config.dataDir, 'identity.key'))) return pass('once a node is running')
  return warn(
    'no: no node is running',
    `${SUGGESTED_COMMANDS.swarm} start --detach   (to start at boot: ${SUGGESTED_COMMANDS.swarm} service install)`
  )
})

/** Reports who may run jobs on a node that offers its machine. */
function audienceFindings({ peer, provider: { settings, isOwnerOnly, isolation } }: NodeStatus): Finding[] {
  if (isOwnerOnly === true)
    return warn('no: a file was damaged or restored, and you have not confirmed the result', CONFIRM_COMMAND)
  if (sandboxAudience(isolation) === 'owner')
    return warn(
      'only to your own machines, because jobs could read your files',
      'use Linux 5.13 or newer with Landlock enabled'
    )
  const servesOthers = servesFriends(settings.allow) || settings.allow.some((entry) => entry !== ME && entry !== peer)
  return pass(servesOthers ? 'yes' : 'no, as configured (--allow me)')
}

export const powerLimits = defineCheck('power-limits', 'power limits', 'provider', async ({ config, nodeRuns }) => {
  const { dataDir, powerLimit } = config
  const leftoverLimits = nodeRuns ? [] : Object.entries(await readLimits(limitsFile(join(dataDir, 'host'))))
  if (leftoverLimits.length > 0)
    return leftoverLimits.flatMap(([gpu, { earlierW, setW }]) =>
      warn(
        `${gpu} still has a job's power limit, ${setW} W; the next start of the node restores ${earlierW} W`,
        `sudo nvidia-smi -i ${gpu} -pl ${earlierW}`
      )
    )
  return powerLimit === '' ? [] : pass(`${powerLimit} while a job runs (--power-limit)`)
})

export const logs = defineCheck('logs', 'logs', 'requester', async ({ config: { dataDir, eventLog } }) => {
  const events = eventLog ?? join(dataDir, 'events.ndjson')
  const files = [join(dataDir, 'node.log'), events].map((file) => ({ file, size: sizeOf(file) }))
  const large = files.filter(({ size }) => size > MAX_LOG_BYTES)
  if (large.length > 0)
    return large.flatMap(({ file, size }) => warn(`${file} uses ${mib(size)}`, `truncate -s 0 ${file}`))
  return pass(mib(files.reduce((sum, { size }) => sum + size, 0)))
})

function mib(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20)} MiB`
}

function countIn(folder: string): number {
  return tryOrUndefined(() => readdirSync(folder))?.length ?? 0
}

function sizeOf(path: string): number {
  return tryOrUndefined(() => statSync(path).size) ?? 0
}

/**
 * Returns undefined if `read` throws. Processes and files can disappear while they are inspected, and those of other
 * users cannot be read.
 */
function tryOrUndefined<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
