/** Checks what happens to a node in the course of time: it was killed, its machine is not offered, its logs have grown. */
import { existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { failedStart } from '../../core/disk/failed-start.ts'
import { CONFIRM } from '../../core/disk/recoveries.ts'
import { TYPED } from '../../core/installation.ts'
import { ME, servesFriends } from '../../core/offering/allowed.ts'
import type { NodeStatus } from '../../jobs/node.ts'
import { limitsFile, readLimits } from '../../machine/privileged/gpu/power.ts'
import { Service } from '../service/manager.ts'
import { holderOf } from '../../core/store/holder.ts'
import { checkOf, fail, fine, type Finding, warn } from './check.ts'
import { sandboxAudience } from '../../core/offering/sandbox.ts'

/** A node keeps its own logs smaller. Those of version 0.1.0 grew without end. */
const MAX_LOG_BYTES = 64 * 2 ** 20

/** For a data folder that was copied to another machine. */
const NEW_KEY = `${TYPED.swarm} stop && ${TYPED.swarm} key new && ${TYPED.swarm} start --detach`

export const lastRun = checkOf('last-run', 'this node', 'requester', async ({ config, nodeRuns, status }) => {
  const { dataDir } = config
  const { warnings = [], alerts = [] } = status ?? {}
  if (warnings.length + alerts.length > 0)
    return [
      ...warnings.flatMap((text) => warn(text, text.includes('swarm key new') ? NEW_KEY : '')),
      // An alert that sends people here is explained by the checks below.
      ...alerts.flatMap(({ text, fix }) => warn(text, fix === 'swarm doctor' ? '' : fix))
    ]
  if (nodeRuns && status === undefined) return hangs(dataDir)
  if (nodeRuns) return fine('runs')
  const holder = holderOf(dataDir)
  if (holder !== undefined)
    return fail(
      `process ${holder} holds the data directory ${dataDir} and is not responding`,
      `kill ${holder}   (if that fails: kill -9 ${holder})`
    )
  const failed = failedStart(dataDir)
  // Other causes, such as a flag or a port in use, may not concern the next start.
  if (failed !== undefined)
    return (failed.code.endsWith('_DAMAGED') ? fail : warn)(
      `its last start failed: ${failed.message}`,
      `correct that, then start the node: ${TYPED.swarm} start --detach`
    )
  if (!existsSync(join(dataDir, 'store.pid'))) return fine('not running')
  const left = countIn(join(dataDir, 'host', 'records')) === 0 ? '' : ' and left processes and networks behind'
  return warn(
    `the last node was killed${left}; the next start cleans up and resumes its jobs`,
    `${TYPED.swarm} start --detach`
  )
})

function hangs(dataDir: string): Finding[] {
  const pid = holderOf(dataDir)
  const fix =
    pid === undefined ? `${TYPED.swarm} stop --force` : `${TYPED.swarm} stop --force   (if that fails: kill -9 ${pid})`
  return fail('the node is running but not responding', fix)
}

export const offer = checkOf('offer', 'offered to others', 'provider', async ({ config, status }) => {
  if (!config.offer) return fine('no, as configured (--no-offer)')
  if (status !== undefined) {
    const { notOffered, settings, closed } = status.provider
    const reason = notOffered ?? settings.runtimeMissing
    if (reason === '' && settings.offering) return audience(status)
    if (closed !== undefined) return fine(`not now: ${reason}`)
    return warn(
      `no, although it is enabled: ${reason}`,
      `${TYPED.swarm} provider set --offer   (checks again immediately)`
    )
  }
  if (failedStart(config.dataDir) !== undefined) return warn('no: the last start of the node failed', '')
  const service = new Service(config.dataDir)
  if (existsSync(service.file))
    return warn(
      'no: its service is installed, but no node is running',
      `${service.typed.start}   (log: ${service.typed.log})`
    )
  if (!existsSync(join(config.dataDir, 'identity.key'))) return fine('once a node is running')
  return warn(
    'no: no node is running',
    `${TYPED.swarm} start --detach   (to start at boot: ${TYPED.swarm} service install)`
  )
})

/** Whom a node serves that offers its machine. */
function audience({ peer, provider: { settings, isOwnerOnly, isolation } }: NodeStatus): Finding[] {
  if (isOwnerOnly === true)
    return warn('no: a file was damaged or restored, and you have not confirmed the result', CONFIRM)
  if (sandboxAudience(isolation) === 'owner')
    return warn(
      'only to your own machines, because jobs could read your files',
      'use Linux 5.13 or newer with Landlock enabled'
    )
  const isOpen = servesFriends(settings.allow) || settings.allow.some((entry) => entry !== ME && entry !== peer)
  return fine(isOpen ? 'yes' : 'no, as configured (--allow me)')
}

export const powerLimits = checkOf('power-limits', 'power limits', 'provider', async ({ config, nodeRuns }) => {
  const { dataDir, powerLimit } = config
  const left = nodeRuns ? [] : Object.entries(await readLimits(limitsFile(join(dataDir, 'host'))))
  if (left.length > 0)
    return left.flatMap(([gpu, { earlierW, setW }]) =>
      warn(
        `${gpu} still has a job's power limit, ${setW} W; the next start of the node restores ${earlierW} W`,
        `sudo nvidia-smi -i ${gpu} -pl ${earlierW}`
      )
    )
  return powerLimit === '' ? [] : fine(`${powerLimit} while a job runs (--power-limit)`)
})

export const logs = checkOf('logs', 'logs', 'requester', async ({ config: { dataDir, eventLog } }) => {
  const events = eventLog ?? join(dataDir, 'events.ndjson')
  const files = [join(dataDir, 'node.log'), events].map((file) => ({ file, size: sizeOf(file) }))
  const large = files.filter(({ size }) => size > MAX_LOG_BYTES)
  if (large.length > 0)
    return large.flatMap(({ file, size }) => warn(`${file} uses ${mib(size)}`, `truncate -s 0 ${file}`))
  return fine(mib(files.reduce((sum, { size }) => sum + size, 0)))
})

function mib(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20)} MiB`
}

function countIn(folder: string): number {
  return quietly(() => readdirSync(folder))?.length ?? 0
}

function sizeOf(path: string): number {
  return quietly(() => statSync(path).size) ?? 0
}

/** Processes and files may go while they are looked at, and those of other users cannot be read. */
function quietly<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
