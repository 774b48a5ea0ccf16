/**
 * `swarm doctor --gpu` tests everything that a job needs to use this machine's GPUs: the driver, device nodes,
 * libraries, the compiler, and finally CUDA and NVML in each available sandbox. It downloads nothing.
 */
import { readFile } from 'node:fs/promises'
import { arch, release } from 'node:os'
import { within } from '../../core/waiting.ts'
import type { PythonEnvironment } from '../../lease/environment/python.ts'
import { environmentOfNode } from '../../lease/environment/environment.ts'
import { detectResources, type Resources } from '../../machine/gpu/resources.ts'
import { omitUndefined } from '../../core/given.ts'
import { asRoot, versionLine } from '../../core/installation.ts'
import { driverLibraries } from '../../machine/privileged/gpu/gpu-libraries.ts'
import { gpuProblem } from '../../machine/privileged/gpu/gpu.ts'
import { LEVEL_NAMES, type LevelName } from '../../machine/privileged/isolation.ts'
import { type CheckContext, fail, pass, type Finding, Severity } from './check.ts'
import type { Report } from './doctor.ts'
import { driverFindings } from './gpu-driver.ts'
import { examineSandbox, type Gpu, isNvidia, gpuNames, type RunCheck } from './gpu-sandbox.ts'
import { setupFindings } from './gpu-setup.ts'
import { python, system } from './provider.ts'
import { withSelectedSandbox } from './sandboxes.ts'
import { shareable } from './shareable.ts'

export interface GpuReport {
  /** Whether this machine has a GPU, and each one passed its tests in the sandbox that the node uses. */
  works: boolean
  /** The versions of the components involved, for a bug report. */
  about: Record<string, string>
  /** The checks of the machine, and of the sandbox that the node uses. */
  checks: Report[]
  /** Results for the other sandbox levels (values of `--sandbox`). `missing` says why a level was not tested. */
  otherSandboxes: Array<{ sandbox: LevelName; works: boolean; checks: Report[]; missing?: string }>
}

/** The command promises to finish in five minutes. This leaves one of them for cleaning up after a hung driver. */
const TOTAL_TIMEOUT_MS = 240_000
/** The time limit of one check. The driver needs up to 3 s to wake each GPU. */
const CHECK_TIMEOUT_MS = 60_000
/** Extra time for a check that has timed out to report where it hung. */
const GRACE_MS = 20_000

/**
 * Runs all checks.
 * @param onCheck called with the title of each check as it starts
 */
export async function examineGpus(context: CheckContext, onCheck: (title: string) => void): Promise<GpuReport> {
  const { config } = context
  const deadline = performance.now() + TOTAL_TIMEOUT_MS
  const checks: Report[] = []
  const check = createCheckRunner(checks, deadline, onCheck)
  await check('system', system.title, () => system.run(context))
  if (process.platform === 'linux') await check('python-environment', python.title, () => python.run(context))
  onCheck('driver')
  const resources = await detectResources(config.dataDir, { gpuIds: config.gpuIds })
  const gpus = await examineDriver(resources, context, check)
  const environment = await environmentOfNode(config)
  if (environment === undefined || process.platform !== 'linux')
    return { works: false, about: await collectVersions(resources), checks, otherSandboxes: [] }
  const { level, missing } = await examineLevel(config, environment, gpus, check)
  if (level === undefined) await check('gpu-sandbox', 'sandbox', async () => noSandboxFindings(config.sandbox, missing))
  const otherSandboxes: GpuReport['otherSandboxes'] = []
  for (const sandbox of LEVEL_NAMES.filter((name) => gpus.length > 0 && name !== (level ?? config.sandbox))) {
    const checks: Report[] = []
    const check = createCheckRunner(checks, deadline, (title) => onCheck(`${sandbox}: ${title}`))
    const { missing } = await examineLevel({ ...config, sandbox }, environment, gpus, check)
    otherSandboxes.push({ sandbox, works: hasPassed(checks), checks, ...omitUndefined({ missing }) })
  }
  return { works: hasPassed(checks), about: await collectVersions(resources, level), checks, otherSandboxes }
}

const hasNoError = ({ findings }: Report): boolean => findings.every(({ severity }) => severity !== Severity.error)
const hasPassed = (checks: Report[]): boolean => checks.every(hasNoError) && checks.some(({ id }) => id === 'gpu-cuda')

/**
 * Returns a function that runs a check and appends it to `checks`, in start order. A check that throws or runs out of
 * time counts as failed.
 */
function createCheckRunner(checks: Report[], deadline: number, onCheck: (title: string) => void): RunCheck {
  return async (id, title, run) => {
    onCheck(title)
    const report: Report = { id, title, purpose: 'provider', findings: [] }
    checks.push(report)
    const limitMs = Math.min(CHECK_TIMEOUT_MS, Math.floor((deadline - performance.now()) / 1000) * 1000)
    const errorFindings = ({ message }: Error): Finding[] => fail(`could not be checked: ${message}`, '')
    const results = limitMs > 0 ? await within(limitMs + GRACE_MS, run(limitMs).catch(errorFindings)) : undefined
    for (const { severity, text, fix } of results ?? fail('could not be checked in time', ''))
      report.findings.push({ severity, text: shareable(text), fix: shareable(fix) })
    return hasNoError(report)
  }
}

/** Checks the driver and the device nodes, and returns the GPUs that a sandbox can use. */
async function examineDriver(resources: Resources, { env }: CheckContext, check: RunCheck): Promise<Gpu[]> {
  const gpus = gpusOf(resources)
  await check('gpu-driver', 'driver', () => driverFindings(resources))
  if (resources.gpus.length > 0) await check('gpu-setup', 'setup', () => setupFindings(resources.gpus, env))
  if (gpus.some(isNvidia)) await check('gpu-libraries', 'driver libraries', libraryFindings)
  if (gpus.length === 0) return []
  const usable: Gpu[] = []
  await check('gpu-nodes', 'device nodes', async () => {
    const findings: Finding[] = []
    for (const gpu of gpus) {
      const problem = await gpuProblem(gpu.device)
      if (problem === undefined) usable.push(gpu)
      else findings.push(...fail(`${gpu.name}: ${problem}`, ''))
    }
    return findings.length > 0 ? findings : pass(`a job can open the device nodes of ${gpuNames(gpus)}`)
  })
  return usable
}

/** Tests the sandbox level that `config` selects. Returns that level, or the missing prerequisites. */
async function examineLevel(
  config: CheckContext['config'],
  environment: PythonEnvironment,
  gpus: readonly Gpu[],
  check: RunCheck
): Promise<{ level?: LevelName; missing?: string }> {
  if (config.sandbox === 'userns' && process.getuid?.() === 0) return { missing: 'a user other than root' }
  const { chosen, rejected } = await withSelectedSandbox(config, (sandboxes) =>
    examineSandbox({ ...sandboxes, environment }, gpus, check)
  )
  if (chosen !== undefined) return { level: chosen.isolation.sandbox }
  return { missing: shareable(rejected.flatMap(({ missing }) => missing).join('; ')) }
}

function noSandboxFindings(setting: string, missing = ''): Finding[] {
  const autoHint = 'SWARM_SANDBOX=auto uses the best one that works'
  if (setting === 'auto') return fail(`no sandbox works on this machine; they need ${missing}`, '')
  if (setting === 'full' && process.getuid?.() !== 0)
    return fail(`only root can create the full sandbox and test GPUs in it; ${autoHint}`, asRoot('doctor --gpu'))
  return fail(`the ${setting} sandbox needs ${missing}`, autoHint)
}

function gpusOf({ devices, gpus }: Resources): Gpu[] {
  return [...devices.values()].map((device, index) => {
    const gpu = gpus.find(({ uuid, mig }) => uuid === device.uuid || mig.some((slice) => slice.uuid === device.uuid))
    const slice = gpu?.mig.findIndex(({ uuid }) => uuid === device.uuid) ?? -1
    return { name: `GPU ${gpu?.index ?? index}${slice < 0 ? '' : `, slice ${slice}`}`, device }
  })
}

async function libraryFindings(): Promise<Finding[]> {
  const { libraries } = await driverLibraries()
  const missing = ['libcuda.so.1', 'libnvidia-ml.so.1'].filter((name) => !libraries.some((path) => path.endsWith(name)))
  if (missing.length === 0) return pass(libraries.find((path) => path.endsWith('libcuda.so.1')) ?? '')
  return fail(
    `${missing.join(' and ')} cannot be found`,
    'install the driver libraries (Debian: libcuda1, Ubuntu: libnvidia-compute-VERSION), then run ldconfig'
  )
}

async function collectVersions({ notes, devices }: Resources, sandbox?: LevelName): Promise<GpuReport['about']> {
  const { gpu, driver, compute } = notes
  const texts = {
    swarm: versionLine(),
    system: `${await distribution()}, Linux ${release()}, ${arch()}`,
    ...omitUndefined({ gpus: gpu && `${devices.size}: ${gpu}`, driver, 'compute capability': compute, sandbox })
  }
  return Object.fromEntries(Object.entries(texts).map(([name, text]) => [name, shareable(text)]))
}

export async function distribution(): Promise<string> {
  const text = await readFile('/etc/os-release', 'utf8').catch(() => '')
  return /^PRETTY_NAME="?([^"\n]*)/m.exec(text)?.[1] ?? process.platform
}
