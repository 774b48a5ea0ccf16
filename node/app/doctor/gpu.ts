/**
 * `swarm doctor --gpu` proves the whole way of a job to the GPUs of this machine: driver, device nodes, libraries,
 * compiler, and at last a sandbox in which CUDA computes. Each check needs those before it, so they run one by one.
 */
import { readFile } from 'node:fs/promises'
import { arch, release } from 'node:os'
import type { GpuSandboxes } from '../../lease/gpus/sandbox.ts'
import { testGpu } from '../../lease/gpus/test-gpu.ts'
import { environmentOfNode } from '../../lease/environment/environment.ts'
import { detectResources, type Resources } from '../../machine/gpu/resources.ts'
import { given } from '../../core/given.ts'
import { asRoot, versionLine } from '../../core/installation.ts'
import { driverLibraries } from '../../machine/privileged/gpu/gpu-libraries.ts'
import { gpuProblem } from '../../machine/privileged/gpu/gpu.ts'
import type { GpuDevice } from '../../machine/privileged/verbs.ts'
import { checkCompiler, type CompilerReport } from '../../lease/sandbox/compiler.ts'
import { type CheckContext, fail, fine, type Finding, Severity, warn } from './check.ts'
import { compilerFindings } from './compiler.ts'
import { type Report, runCheck } from './doctor.ts'
import { driverFindings } from './gpu-driver.ts'
import { lookInside } from './gpu-inside.ts'
import { python, system } from './provider.ts'
import { withSandboxes } from './sandboxes.ts'
import { shareable } from './shareable.ts'

export interface GpuReport {
  /** Whether this machine has a GPU, and each one passed its test in a sandbox. */
  works: boolean
  /** The versions of what takes part, as an issue needs them. */
  about: Record<string, string>
  checks: Report[]
}

/** A GPU or a slice of one, as a unit that a lease can have. */
interface Gpu {
  /** Such as `GPU 0`. */
  name: string
  device: GpuDevice
}

/** Runs all checks. @param onCheck is called with the title of each check that begins */
export async function examineGpus(context: CheckContext, onCheck: (title: string) => void): Promise<GpuReport> {
  const { config } = context
  const checks: Report[] = []
  const check = async (id: string, title: string, run: () => Promise<Finding[]>): Promise<void> => {
    onCheck(title)
    checks.push(await runCheck({ id, title, purpose: 'provider', run }, context))
  }
  await check('system', system.title, () => system.run(context))
  await check('python-environment', python.title, () => python.run(context))
  onCheck('driver')
  const resources = await detectResources(config.dataDir)
  const gpus = gpusOf(resources)
  await check('gpu-driver', 'driver', () => driverFindings(resources))
  if (gpus.some(isNvidia)) await check('gpu-libraries', 'driver libraries', libraryFindings)
  const environment = await environmentOfNode(config)
  if (process.getuid?.() !== 0 && config.sandbox === 'full') {
    const fix = asRoot('doctor --gpu')
    await check('gpu-sandbox', 'sandbox', async () =>
      fail('only root can create the full sandbox and test GPUs in it; SWARM_SANDBOX=auto tries the others', fix)
    )
  } else if (environment !== undefined && process.platform === 'linux') {
    const works = await withSandboxes(config, environment, async (sandboxes) => {
      await examineSandbox(sandboxes, gpus, check)
    })
    if (!works) await check('gpu-sandbox', 'sandbox', async () => fail('no sandbox works on this machine', ''))
  }
  return report(resources, gpus, checks)
}

type RunCheck = (id: string, title: string, run: () => Promise<Finding[]>) => Promise<void>

/** The checks that need a sandbox, with those GPUs that can be in one. */
async function examineSandbox(sandboxes: GpuSandboxes, gpus: readonly Gpu[], check: RunCheck): Promise<void> {
  const usable: Gpu[] = []
  if (gpus.length > 0) {
    await check('gpu-nodes', 'device nodes', async () => {
      const findings: Finding[] = []
      for (const gpu of gpus) {
        const problem = await gpuProblem(gpu.device)
        if (problem === undefined) usable.push(gpu)
        else findings.push(...fail(`${gpu.name}: ${problem}`, ''))
      }
      return findings.length > 0 ? findings : fine(`a job can open the device nodes of ${named(gpus)}`)
    })
  }
  let compiler: CompilerReport | undefined
  let listed: string[] | undefined
  await check('gpu-sandbox', 'sandbox', async () => {
    const devices = usable.map(({ device }) => device)
    const view = await lookInside(sandboxes, devices).catch((error: Error) => error)
    if (view instanceof Error) return fail(`cannot be created: ${view.message}`, '')
    ;({ compiler, listed } = view)
    return fine(usable.length === 0 ? 'created, without a GPU' : `created, with ${named(usable)}`)
  })
  await check('compiler', 'C compiler', async () =>
    compilerFindings(compiler ?? (await checkCompiler(sandboxes.environment)))
  )
  const nvidia = usable.filter(isNvidia)
  if (nvidia.length > 0) await check('gpu-list', 'nvidia-smi inside', async () => listFindings(listed, nvidia))
  for (const gpu of usable) {
    const { name, device } = gpu
    await check('gpu-cuda', `${isNvidia(gpu) ? 'CUDA' : 'ROCm'} on ${name}`, async () => {
      const { works, problem, fix, cuda, ms } = await testGpu(sandboxes, device)
      if (!works) return fail(problem, fix)
      // ROCm's libraries come with a job, so nothing here could compute.
      if (!isNvidia(gpu)) return fine('its driver responds; computation was not tested')
      return fine(`computes correctly; CUDA ${cuda}, ${(ms / 1000).toFixed(1)} s`)
    })
  }
}

function gpusOf({ devices, gpus }: Resources): Gpu[] {
  return [...devices.values()].map((device, at) => {
    const gpu = gpus.find(({ uuid, mig }) => uuid === device.uuid || mig.some((slice) => slice.uuid === device.uuid))
    const slice = gpu?.mig.findIndex(({ uuid }) => uuid === device.uuid) ?? -1
    return { name: `GPU ${gpu?.index ?? at}${slice < 0 ? '' : `, slice ${slice}`}`, device }
  })
}

const isNvidia = ({ device }: Gpu): boolean => device.driver !== 'amd'

const named = (gpus: readonly Gpu[]): string => gpus.map(({ name }) => name).join(', ')

async function libraryFindings(): Promise<Finding[]> {
  const { libraries } = await driverLibraries()
  const missing = ['libcuda.so.1', 'libnvidia-ml.so.1'].filter((name) => !libraries.some((path) => path.endsWith(name)))
  if (missing.length === 0) return fine(libraries.find((path) => path.endsWith('libcuda.so.1')) ?? '')
  return fail(
    `${missing.join(' and ')} cannot be found`,
    'install the driver libraries (Debian: libcuda1, Ubuntu: libnvidia-compute-VERSION), then run ldconfig'
  )
}

function listFindings(listed: string[] | undefined, gpus: readonly Gpu[]): Finding[] {
  if (listed === undefined)
    return warn('jobs cannot find this program', 'install it under /usr, or link it to /usr/local/bin')
  // Several slices are on one GPU.
  const expected = new Set(gpus.map(({ device }) => device.minor)).size
  const text = `lists ${listed.length} of ${expected}`
  return listed.length === expected ? fine(text) : warn(text, 'nvidia-smi   (shows whether a GPU has failed)')
}

async function report(resources: Resources, gpus: readonly Gpu[], checks: Report[]): Promise<GpuReport> {
  const isFine = checks.every(({ findings }) => findings.every(({ severity }) => severity !== Severity.error))
  const passed = checks.filter(({ id }) => id === 'gpu-cuda').length
  const { gpu, driver, compute } = resources.notes
  const about = {
    swarm: versionLine(),
    system: `${await distribution()}, Linux ${release()}, ${arch()}`,
    ...given({ gpus: gpu && `${gpus.length}: ${gpu}`, driver, 'compute capability': compute })
  }
  return {
    works: isFine && gpus.length > 0 && passed === gpus.length,
    about: Object.fromEntries(Object.entries(about).map(([name, text]) => [name, shareable(text)])),
    checks: checks.map(({ findings, ...check }) => ({
      ...check,
      findings: findings.map(({ severity, text, fix }) => ({ severity, text: shareable(text), fix: shareable(fix) }))
    }))
  }
}

export async function distribution(): Promise<string> {
  const text = await readFile('/etc/os-release', 'utf8').catch(() => '')
  return /^PRETTY_NAME="?([^"\n]*)/m.exec(text)?.[1] ?? process.platform
}
