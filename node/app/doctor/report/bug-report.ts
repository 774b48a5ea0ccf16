/**
 * The content of `swarm doctor --report`, which people attach to public issues. It is built from what is listed here and in
 * the files beside it. A new check, setting or field of an event adds no text to it by itself.
 */
import { arch, availableParallelism, release, totalmem } from 'node:os'
import { join } from 'node:path'
import { OPEN_NETWORK, DEFAULT_NETWORK } from '../../../../protocol/network/names.ts'
import { CONFIG_KEYS } from '../../../core/config/index.ts'
import { versionLine } from '../../../core/installation.ts'
import { lastLines } from '../../../lease/runtime/tail.ts'
import { Service } from '../../service/manager.ts'
import type { CheckContext } from '../check.ts'
import type { Report } from '../doctor.ts'
import { distribution, type GpuReport } from '../gpu.ts'
import { causesIn } from './causes.ts'
import { recentEvents, TAIL_BYTES } from './events.ts'
import { machineText } from './machine-text.ts'

/** Checks whose findings describe hardware and installed software. Those of the others are about a person's node. */
const OF_THE_MACHINE = new Set([
  ...['node-version', 'system', 'python-environment', 'compiler', 'congestion-control', 'gpus'],
  ...['gpu-driver', 'gpu-libraries', 'gpu-nodes', 'gpu-sandbox', 'gpu-list', 'gpu-cuda'],
  ...['gpu-setup', 'gpu-nvml', 'gpu-pinned', 'gpu-managed', 'gpu-ipc']
])

/** So many lines at the end of the node's log may tell why it did not start. */
const LOG_LINES = 20

export interface Examined {
  checks: readonly Report[]
  gpu?: GpuReport | undefined
  /** Why the settings cannot be read. The checks have used defaults then. */
  settingsError?: Error | undefined
}

export async function bugReport(context: CheckContext, { checks, gpu, settingsError }: Examined): Promise<object> {
  const { config, sources, nodeRuns, status } = context
  const shown = ({ id, findings }: Report): object => ({
    id,
    findings: findings.map(({ severity, text }) =>
      OF_THE_MACHINE.has(id) ? { severity, text: machineText(text, context) } : { severity, causes: causesIn(text) }
    )
  })
  // The title says which GPU was tested.
  const titled = (check: Report): object => ({ title: check.title, ...shown(check) })
  const log = [
    ...(await lastLines(join(config.dataDir, 'node.log'), LOG_LINES, TAIL_BYTES)),
    ...(await new Service(config.dataDir).journal(LOG_LINES))
  ]
  const network = status?.network ?? config.network
  return {
    createdAt: new Date().toISOString(),
    versions: {
      swarm: versionLine(),
      node: process.version,
      system: await distribution(),
      kernel: machineText(release(), context),
      arch: arch()
    },
    machine: {
      cpus: availableParallelism(),
      memoryMib: Math.round(totalmem() / 2 ** 20),
      isRoot: process.getuid?.() === 0
    },
    node: {
      runs: nodeRuns,
      network: network === OPEN_NETWORK || network === DEFAULT_NETWORK ? network : 'other',
      ...(status && {
        version: status.version,
        offering: status.provider.settings.offering,
        connectedPeers: status.connectedPeers,
        reach: status.reach?.kind,
        leases: status.provider.leases.length
      }),
      loggedErrors: log.filter((line) => /^error: |"level":50\b/.test(line)).map(causesIn)
    },
    settings:
      settingsError === undefined
        ? { changed: CONFIG_KEYS.filter((key) => sources[key] !== 'default') }
        : { unreadable: causesIn(settingsError.message) },
    checks: checks.map(shown),
    ...(gpu && {
      gpu: {
        works: gpu.works,
        about: Object.fromEntries(Object.entries(gpu.about).map(([name, text]) => [name, machineText(text, context)])),
        checks: gpu.checks.map(titled),
        otherSandboxes: gpu.otherSandboxes.map(({ sandbox, works, checks, missing }) => ({
          sandbox,
          works,
          checks: checks.map(titled),
          missing: missing && machineText(missing, context)
        }))
      }
    }),
    events: await recentEvents(config.eventLog ?? join(config.dataDir, 'events.ndjson'))
  }
}
