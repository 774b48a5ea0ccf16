/**
 * `swarm doctor --gpu` proves the whole way of a job to the GPUs of this machine: driver, device nodes, libraries,
 * compiler, and at last CUDA and NVML in each sandbox that works here. It downloads nothing.
 */
import { readFile } from 'node:fs/promises'
import { arch, release } from 'node:os'
import { within } from '../../core/waiting.ts'
import type { PythonEnvironment } from '../../lease/environment/python.ts'
import { environmentOfNode } from '../../lease/environment/environment.ts'
import { detectResources, type Resources } from '../../machine/gpu/resources.ts'
import { given } from '../../core/given.ts'
import { asRoot, versionLine } from '../../core/installation.ts'
import { driverLibraries } from '../../machine/privileged/gpu/gpu-libraries.ts'
import { gpuProblem } from '../../machine/privileged/gpu/gpu.ts'
import { LEVEL_NAMES, type LevelName } from '../../machine/privileged/isolation.ts'
import { type CheckContext, fail, fine, type Finding, Severity } from './check.ts'
import type { Report } from './doctor.ts'
import { driverFindings } from './gpu-driver.ts'
import { examineSandbox, type Gpu, isNvidia, named, type RunCheck } from './gpu-sandbox.ts'
import { setupFindings } from './gpu-setup.ts'
import { python, system } from './provider.ts'
import { withChoice } from './sandboxes.ts'
import { shareable } from './shareable.ts'

export interface GpuReport {
  /** Whether this machine has a GPU, and each one passed its tests in the sandbox that the node uses. */
  works: boolean
  /** The versions of what takes part, as an issue needs them. */
  about: Record<string, string>
  /** Of the machine, and of the node's sandbox. */
  checks: Report[]
  /** The remaining levels. `missing` says why one was not tested. */
  otherSandboxes: Array<{ sandbox: LevelName; works: boolean; checks: Report[]; missing?: string }>
}

/** Leaves a minute of the promised five for cleaning up after a driver that hangs. */
const TOTAL_MS = 240_000
/** The driver needs up to 3 s for each GPU that it has to wake. */
const CHECK_MS = 60_000
/** A check that has reached its limit gets this long to say where it hung. */
const GRACE_MS = 20_000

/** Runs all checks. @param onCheck is called with the title of each check that begins */
export async function examineGpus(context: CheckContext, onCheck: (title: string) => void): Promise<GpuReport> {
  const { config } = context
  const deadline = performance.now() + TOTAL_MS
  const checks: Report[] = []
  const check = recorder(checks, deadline, onCheck)
  await check('system', system.title, () => system.run(context))
  await check('python-environment', python.title, () => python.run(context))
  onCheck('driver')
  const resources = await detectResources(config.dataDir, { gpuIds: config.gpuIds })
  const gpus = await examineDriver(resources, context, check)
  const environment = await environmentOfNode(config)
  if (environment === undefined || process.platform !== 'linux')
    return { works: false, about: await about(resources), checks, otherSandboxes: [] }
  const { level, missing } = await examineLevel(config, environment, gpus, check)
  if (level === undefined) await check('gpu-sandbox', 'sandbox', async () => noSandbox(config.sandbox, missing))
  const otherSandboxes: GpuReport['otherSandboxes'] = []
  for (const sandbox of LEVEL_NAMES.filter((name) => gpus.length > 0 && name !== (level ?? config.sandbox))) {
    const checks: Report[] = []
    const check = recorder(checks, deadline, (title) => onCheck(`${sandbox}: ${title}`))
    const { missing } = await examineLevel({ ...config, sandbox }, environment, gpus, check)
    otherSandboxes.push({ sandbox, works: hasPassed(checks), checks, ...given({ missing }) })
  }
  return { works: hasPassed(checks), about: await about(resources, level), checks, otherSandboxes }
}

const hasNoError = ({ findings }: Report): boolean => findings.every(({ severity }) => severity !== Severity.error)
const hasPassed = (checks: Report[]): boolean => checks.every(hasNoError) && checks.some(({ id }) => id === 'gpu-cuda')

/** Adds checks in the order in which they begin. One that breaks or has no time left fails, since it proves nothing. */
function recorder(checks: Report[], deadline: number, onCheck: (title: string) => void): RunCheck {
  return async (id, title, run) => {
    onCheck(title)
    const report: Report = { id, title, purpose: 'provider', findings: [] }
    checks.push(report)
    const limitMs = Math.min(CHECK_MS, Math.floor((deadline - performance.now()) / 1000) * 1000)
    const broken = ({ message }: Error): Finding[] => fail(`could not be checked: ${message}`, '')
    const found = limitMs > 0 ? await within(limitMs + GRACE_MS, run(limitMs).catch(broken)) : undefined
    for (const { severity, text, fix } of found ?? fail('could not be checked in time', ''))
      report.findings.push({ severity, text: shareable(text), fix: shareable(fix) })
    return hasNoError(report)
  }
}

/** Returns the GPUs that a sandbox can have. */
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
    return findings.length > 0 ? findings : fine(`a job can open the device nodes of ${named(gpus)}`)
  })
  return usable
}

/** Returns the level that the settings chose, or why there is none. */
async function examineLevel(
  config: CheckContext['config'],
  environment: PythonEnvironment,
  gpus: readonly Gpu[],
  check: RunCheck
): Promise<{ level?: LevelName; missing?: string }> {
  if (config.sandbox === 'userns' && process.getuid?.() === 0) return { missing: 'a user other than root' }
  const { chosen, rejected } = await withChoice(config, (made) => examineSandbox({ ...made, environment }, gpus, check))
  if (chosen !== undefined) return { level: chosen.isolation.sandbox }
  return { missing: shareable(rejected.flatMap(({ missing }) => missing).join('; ')) }
}

function noSandbox(setting: string, missing = ''): Finding[] {
  const others = 'SWARM_SANDBOX=auto uses the best one that works'
  if (setting === 'auto') return fail(`no sandbox works on this machine; they need ${missing}`, '')
  if (setting === 'full' && process.getuid?.() !== 0)
    return fail(`only root can create the full sandbox and test GPUs in it; ${others}`, asRoot('doctor --gpu'))
  return fail(`the ${setting} sandbox needs ${missing}`, others)
}

function gpusOf({ devices, gpus }: Resources): Gpu[] {
  return [...devices.values()].map((device, at) => {
    const gpu = gpus.find(({ uuid, mig }) => uuid === device.uuid || mig.some((slice) => slice.uuid === device.uuid))
    const slice = gpu?.mig.findIndex(({ uuid }) => uuid === device.uuid) ?? -1
    return { name: `GPU ${gpu?.index ?? at}${slice < 0 ? '' : `, slice ${slice}`}`, device }
  })
}

async function libraryFindings(): Promise<Finding[]> {
  const { libraries } = await driverLibraries()
  const missing = ['libcuda.so.1', 'libnvidia-ml.so.1'].filter((name) => !libraries.some((path) => path.endsWith(name)))
  if (missing.length === 0) return fine(libraries.find((path) => path.endsWith('libcuda.so.1')) ?? '')
  return fail(
    `${missing.join(' and ')} cannot be found`,
    'install the driver libraries (Debian: libcuda1, Ubuntu: libnvidia-compute-VERSION), then run ldconfig'
  )
}

async function about({ notes, devices }: Resources, sandbox?: LevelName): Promise<GpuReport['about']> {
  const { gpu, driver, compute } = notes
  const texts = {
    swarm: versionLine(),
    system: `${await distribution()}, Linux ${release()}, ${arch()}`,
    ...given({ gpus: gpu && `${devices.size}: ${gpu}`, driver, 'compute capability': compute, sandbox })
  }
  return Object.fromEntries(Object.entries(texts).map(([name, text]) => [name, shareable(text)]))
}

export async function distribution(): Promise<string> {
  const text = await readFile('/etc/os-release', 'utf8').catch(() => '')
  return /^PRETTY_NAME="?([^"\n]*)/m.exec(text)?.[1] ?? process.platform
}
