/**
 * Tests whether CUDA works on a GPU, in a sandbox like that of a job: with the same device nodes, driver libraries and
 * user. It takes about a second.
 */
import { readFile } from 'node:fs/promises'
import { aborted } from 'node:util'
import { HELPER_TIMEOUT_MS } from '../../machine/privileged/host/awake.ts'
import { tryParseJsonObject } from '../../core/text/json.ts'
import { within } from '../../core/waiting.ts'
import type { GpuDevice } from '../../machine/privileged/verbs.ts'
import { type GpuSandboxes, unitsScriptArgs, withSandbox } from './sandbox.ts'

/** The result of a test. */
export interface GpuVerdict {
  works: boolean
  /** What is wrong, as the end of "GPU 0: …". Empty if the GPU works. */
  problem: string
  /** The command or change that fixes the problem. Empty if the GPU works. */
  fix: string
  /**
   * The newest CUDA version that the driver supports, such as `13.0`. Empty if the test failed before reading it, and
   * for AMD GPUs, where only the driver is tested.
   */
  cuda: string
  ms: number
}

export interface TestResult extends GpuVerdict {
  /** The error that the driver returned, or 0. */
  code: number
  /** Diagnostic notes printed by the test program. */
  notes: string[]
}

export interface TestLimits {
  /** The test's timeout. */
  limitMs?: number
  signal?: AbortSignal
}

/**
 * A healthy GPU needs a second, or a few more if the driver must wake it first (without persistence mode). Tests run in
 * the background, so the timeout is generous.
 */
const TEST_TIMEOUT_MS = HELPER_TIMEOUT_MS

/** A JSON line printed by `units.py` or `driver_probe.py`: the start of a step, a note, or the result. */
interface OutputLine {
  step?: string
  note?: string
  works?: boolean
  cuda?: string
  problem?: string
  /** The CUDA driver's error code. */
  code?: number
}

/**
 * Tests an idle GPU. Never rejects: anything that prevents the test from running would break a job too, so it counts as
 * a failure.
 */
export async function testGpu(
  sandboxes: GpuSandboxes,
  device: GpuDevice,
  limits: TestLimits = {}
): Promise<TestResult> {
  const test =
    device.driver === 'amd'
      ? { kind: 'AMD', program: unitsScriptArgs('amd', '/dev/kfd', `/dev/dri/renderD${device.minor}`) }
      : { kind: 'CUDA', program: unitsScriptArgs('cuda', device.uuid) }
  const result = await runTest(sandboxes, [device], test, limits)
  return { ...result, fix: FIXES[result.code] ?? result.fix }
}

/** Runs a test program in a sandbox with these GPUs. Never rejects. */
export async function runTest(
  sandboxes: GpuSandboxes,
  devices: GpuDevice[],
  test: { kind: string; program: string[] },
  { limitMs = TEST_TIMEOUT_MS, signal = new AbortController().signal }: TestLimits
): Promise<TestResult> {
  const start = performance.now()
  const verdict = await withSandbox(sandboxes, devices, test.program, async ({ program, logFile }) => {
    const exit = await within(limitMs, Promise.race([program.exited, aborted(signal, signal)]))
    return verdictFromLog(await readFile(logFile, 'utf8'), test.kind, exit === undefined ? limitMs : undefined)
  }).catch((error: Error) => failedVerdict(`no sandbox can be made for it: ${error.message}`, ''))
  return { ...verdict, ms: Math.round(performance.now() - start) }
}

type Verdict = Omit<TestResult, 'ms'>

/**
 * Derives the verdict from the test program's output.
 * @param limitMs the timeout, set only if the program exceeded it
 */
function verdictFromLog(log: string, kind: string, limitMs: number | undefined): Verdict {
  const lines = log.split('\n').filter((line) => line !== '')
  const records = lines
    .filter((line) => line.startsWith('{'))
    .flatMap((line) => (tryParseJsonObject(line) as OutputLine | undefined) ?? [])
  const { works, cuda = '', problem, code = 0 } = records.at(-1) ?? {}
  const notes = records.flatMap(({ note }) => note ?? [])
  if (works === true && limitMs === undefined) return { works, problem: '', fix: '', cuda, code, notes }
  const step = works === true ? 'its end' : (records.findLast((line) => line.step !== undefined)?.step ?? 'start')
  if (works !== false && limitMs !== undefined)
    return failedVerdict(`the ${kind} test hung in ${step} for ${limitMs / 1000} s`, RESTART, notes)
  const inspectAdvice = `${kind === 'AMD' ? 'amd' : 'nvidia'}-smi, and if nothing is wrong there, ${RESTART}`
  const fix = step === 'load' ? INSTALL_DRIVER : inspectAdvice
  if (works === false) return { ...failedVerdict(`the ${kind} test failed: ${problem}`, fix, notes), code }
  const output = lines.findLast((line) => !line.startsWith('{')) ?? 'no output'
  return failedVerdict(`the ${kind} test ended in ${step} without a result: ${output}`, fix, notes)
}

function failedVerdict(problem: string, fix: string, notes: string[] = []): Verdict {
  return { works: false, problem, fix, cuda: '', code: 0, notes }
}

const INSTALL_DRIVER =
  'install the libraries of the NVIDIA driver (Debian: libcuda1, Ubuntu: libnvidia-compute-VERSION), then run ldconfig'

const RESTART = 'restart the machine'
const SHOW_GPU_USERS = 'nvidia-smi   (shows who uses it)'

/** Suggested fixes, keyed by the `CUresult` error codes in NVIDIA's `cuda.h`. */
const FIXES: Readonly<Record<number, string>> = {
  2: SHOW_GPU_USERS,
  34: 'install the driver’s own libcuda.so.1: the one found is a stub of the CUDA toolkit',
  46: `nvidia-smi -c DEFAULT   (if it is in another compute mode), or end the program that has the GPU: ${SHOW_GPU_USERS}`,
  100: 'nvidia-smi   (if it does not list the GPU, restart the machine)',
  214: 'nvidia-smi --gpu-reset -i GPU   (its memory has errors; replace the GPU if they recur)',
  304: 'the sandbox probably denies a system call or a file that the driver needs; try another --sandbox',
  802: 'systemctl enable --now nvidia-fabricmanager   (machines with NVSwitch need it, in exactly the version of the driver)',
  803: `${RESTART}   (its driver was updated, and the old one is still loaded)`,
  804: 'install a driver for this GPU, and remove the package cuda-compat',
  999: `nvidia-modprobe -u -c=0   (makes /dev/nvidia-uvm); if that does not help, ${RESTART}`
}
