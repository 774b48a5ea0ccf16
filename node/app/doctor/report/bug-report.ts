/**
 * Builds the output of `swarm doctor --report`, which users attach to public issues. Checks, settings and event fields
 * are allowlisted in this directory, so the text of new ones cannot leak.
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
import { redactMachineText } from './machine-text.ts'

/**
 * Checks whose findings describe only hardware and installed software, so their text is included. The other checks can
 * contain personal details.
 */
const SYSTEM_CHECK_IDS = new Set([
  ...['node-version', 'system', 'python-environment', 'compiler', 'congestion-control', 'gpus'],
  ...['gpu-driver', 'gpu-libraries', 'gpu-nodes', 'gpu-sandbox', 'gpu-list', 'gpu-cuda'],
  ...['gpu-setup', 'gpu-nvml', 'gpu-pinned', 'gpu-managed', 'gpu-ipc']
])

/** How many lines at the end of the node's log are searched for startup errors. */
const LOG_LINES = 20

export interface DoctorResults {
  checks: readonly Report[]
  gpu?: GpuReport | undefined
  /** Set if the settings could not be read. The checks then ran with defaults. */
  settingsError?: Error | undefined
}

export async function bugReport(context: CheckContext, { checks, gpu, settingsError }: DoctorResults): Promise<object> {
  const { config, sources, nodeRuns, status } = context
  const redactCheck = ({ id, findings }: Report): object => ({
    id,
    findings: findings.map(({ severity, text }) =>
      SYSTEM_CHECK_IDS.has(id)
        ? { severity, text: redactMachineText(text, context) }
        : { severity, causes: causesIn(text) }
    )
  })
  // GPU checks include their title, which says which GPU was tested.
  const redactWithTitle = (check: Report): object => ({ title: check.title, ...redactCheck(check) })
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
      kernel: redactMachineText(release(), context),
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
        reach: status.reach.kind,
        leases: status.provider.leases.length
      }),
      loggedErrors: log.filter((line) => /^error: |"level":50\b/.test(line)).map(causesIn)
    },
    settings:
      settingsError === undefined
        ? { changed: CONFIG_KEYS.filter((key) => sources[key] !== 'default') }
        : { unreadable: causesIn(settingsError.message) },
    checks: checks.map(redactCheck),
    ...(gpu && {
      gpu: {
        works: gpu.works,
        about: Object.fromEntries(
          Object.entries(gpu.about).map(([name, text]) => [name, redactMachineText(text, context)])
        ),
        checks: gpu.checks.map(redactWithTitle),
        otherSandboxes: gpu.otherSandboxes.map(({ sandbox, works, checks, missing }) => ({
          sandbox,
          works,
          checks: checks.map(redactWithTitle),
          missing: missing && redactMachineText(missing, context)
        }))
      }
    }),
    events: await recentEvents(config.eventLog ?? join(config.dataDir, 'events.ndjson'))
  }
}
