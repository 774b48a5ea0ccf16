/** Runs the checks of `swarm doctor`, and decides whether the machine is ready to be a requester or a provider. */
import { clock, dataFolder, nodeVersion } from './basics.ts'
import { type Check, type CheckContext, type Finding, type Purpose, Severity } from './check.ts'
import { compiler } from './compiler.ts'
import { environments } from './environments.ts'
import { images } from './images.ts'
import { sharedDirs } from './shared-dirs.ts'
import { installed } from './installed.ts'
import { lastRun, logs, offer, powerLimits } from './life.ts'
import { bootstrap, congestionControl, listenPort, meshPorts } from './network.ts'
import { reach } from './reach.ts'
import { gpus, internet, python, system } from './provider.ts'
import { service } from './service.ts'
import { savedState } from './saved-state.ts'
import { pools } from './pools.ts'
import { confinement } from './confinement.ts'

/** All checks, in the order in which they are shown. */
export const CHECKS: readonly Check[] = [
  nodeVersion,
  lastRun,
  installed,
  service,
  dataFolder,
  savedState,
  logs,
  clock,
  listenPort,
  bootstrap,
  reach,
  offer,
  pools,
  system,
  confinement,
  python,
  compiler,
  environments,
  images,
  sharedDirs,
  gpus,
  powerLimits,
  internet,
  congestionControl,
  meshPorts
]

/** A check and its findings. */
export interface Report {
  id: string
  title: string
  purpose: Purpose
  findings: Finding[]
}

/** Runs one check. If the check throws, the error is reported as a warning. */
export async function runCheck(check: Check, context: CheckContext): Promise<Report> {
  const { id, title, purpose } = check
  if (!applies(check, context)) return { id, title, purpose, findings: [] }
  try {
    return { id, title, purpose, findings: await check.run(context) }
  } catch (error) {
    const text = `could not be checked: ${error instanceof Error ? error.message : String(error)}`
    return { id, title, purpose, findings: [{ severity: Severity.warning, text, fix: '' }] }
  }
}

/** Neither a pool nor a machine without Linux runs jobs itself, so most provider checks do not apply to them. */
function applies(check: Check, { config }: CheckContext): boolean {
  if (check.purpose === 'requester' || check === reach) return true
  if (config.pool !== undefined) return check === offer
  return process.platform === 'linux' || check === system
}

/** Whether the checks for a purpose found no error. A provider must also pass the requester checks. */
export function isReady(reports: readonly Report[], purpose: Purpose): boolean {
  return reports
    .filter((report) => purpose === 'provider' || report.purpose === 'requester')
    .every(({ findings }) => findings.every(({ severity }) => severity !== Severity.error))
}
