/**
 * Tests whether CUDA works on a GPU, in a sandbox like that of a job: with the same device nodes, driver libraries and
 * user. It takes about a second.
 */
import { readFile } from 'node:fs/promises'
import { aborted } from 'node:util'
import { HELPER_MS } from '../../machine/privileged/host/awake.ts'
import { fieldsIn } from '../../core/text/json.ts'
import { within } from '../../core/waiting.ts'
import type { GpuDevice } from '../../machine/privileged/verbs.ts'
import { type GpuSandboxes, unitProgram, withSandbox } from './sandbox.ts'

/** The result of a test. */
export interface GpuVerdict {
  works: boolean
  /** What is wrong, as the end of "GPU 0: …". Empty if the GPU works. */
  problem: string
  /** The command or change that mends it. Empty if the GPU works. */
  fix: string
  /**
   * The newest CUDA version that the driver supports, such as `13.0`. Empty if the test did not get so far, and for AMD
   * GPUs, of which only the driver is tested.
   */
  cuda: string
  ms: number
}

export interface TestResult extends GpuVerdict {
  /** The error that the driver returned, or 0. */
  code: number
  /** What the program saw on its way. */
  notes: string[]
}

export interface TestLimits {
  limitMs?: number
  signal?: AbortSignal
}

/**
 * A healthy GPU needs a second, and some seconds more if the driver has to wake it first (without persistence mode).
 * Nobody waits for a test, so a slow machine gets time.
 */
const LIMIT_MS = HELPER_MS

/** A line of `units.py` or `driver_probe.py`: the step that begins, a note, or the result. */
interface Line {
  step?: string
  note?: string
  works?: boolean
  cuda?: string
  problem?: string
  /** The error of the CUDA driver. */
  code?: number
}

/** Tests a GPU that no job uses. Never rejects: whatever keeps the test from running would stop a job too. */
export async function testGpu(
  sandboxes: GpuSandboxes,
  device: GpuDevice,
  limits: TestLimits = {}
): Promise<TestResult> {
  const test =
    device.driver === 'amd'
      ? { kind: 'AMD', program: unitProgram('amd', '/dev/kfd', `/dev/dri/renderD${device.minor}`) }
      : { kind: 'CUDA', program: unitProgram('cuda', device.uuid) }
  const result = await runTest(sandboxes, [device], test, limits)
  return { ...result, fix: FIXES[result.code] ?? result.fix }
}

/** Runs a test program in a sandbox with these GPUs. Never rejects. */
export async function runTest(
  sandboxes: GpuSandboxes,
  devices: GpuDevice[],
  test: { kind: string; program: string[] },
  { limitMs = LIMIT_MS, signal = new AbortController().signal }: TestLimits
): Promise<TestResult> {
  const start = performance.now()
  const verdict = await withSandbox(sandboxes, devices, test.program, async ({ program, logFile }) => {
    const end = await within(limitMs, Promise.race([program.exited, aborted(signal, signal)]))
    return judge(await readFile(logFile, 'utf8'), test.kind, end === undefined ? limitMs : undefined)
  }).catch((error: Error) => failed(`no sandbox can be made for it: ${error.message}`, ''))
  return { ...verdict, ms: Math.round(performance.now() - start) }
}

type Verdict = Omit<TestResult, 'ms'>

/** Reads what the program wrote. @param limitMs how long it was waited for, if it did not end */
function judge(log: string, kind: string, limitMs: number | undefined): Verdict {
  const lines = log.split('\n').filter((line) => line !== '')
  const told = lines
    .filter((line) => line.startsWith('{'))
    .flatMap((line) => (fieldsIn(line) as Line | undefined) ?? [])
  const { works, cuda = '', problem, code = 0 } = told.at(-1) ?? {}
  const notes = told.flatMap(({ note }) => note ?? [])
  if (works === true && limitMs === undefined) return { works, problem: '', fix: '', cuda, code, notes }
  const step = works === true ? 'its end' : (told.findLast((line) => line.step !== undefined)?.step ?? 'start')
  if (works !== false && limitMs !== undefined)
    return failed(`the ${kind} test hung in ${step} for ${limitMs / 1000} s`, RESTART, notes)
  const look = `${kind === 'AMD' ? 'amd' : 'nvidia'}-smi, and if nothing is wrong there, ${RESTART}`
  const fix = step === 'load' ? INSTALL_DRIVER : look
  if (works === false) return { ...failed(`the ${kind} test failed: ${problem}`, fix, notes), code }
  const output = lines.findLast((line) => !line.startsWith('{')) ?? 'no output'
  return failed(`the ${kind} test ended in ${step} without a result: ${output}`, fix, notes)
}

function failed(problem: string, fix: string, notes: string[] = []): Verdict {
  return { works: false, problem, fix, cuda: '', code: 0, notes }
}

const INSTALL_DRIVER =
  'install the libraries of the NVIDIA driver (Debian: libcuda1, Ubuntu: libnvidia-compute-VERSION), then run ldconfig'

const RESTART = 'restart the machine'
const LOOK = 'nvidia-smi   (shows who uses it)'

/** What an owner does about errors of the CUDA driver. The numbers are those of `CUresult` in NVIDIA's `cuda.h`. */
const FIXES: Readonly<Record<number, string>> = {
  2: LOOK,
  34: 'install the driver’s own libcuda.so.1: the one found is a stub of the CUDA toolkit',
  46: `nvidia-smi -c DEFAULT   (if it is in another compute mode), or end the program that has the GPU: ${LOOK}`,
  100: 'nvidia-smi   (if it does not list the GPU, restart the machine)',
  214: 'nvidia-smi --gpu-reset -i GPU   (its memory has errors; replace the GPU if they recur)',
  304: 'the sandbox probably denies a system call or a file that the driver needs; try another --sandbox',
  802: 'systemctl enable --now nvidia-fabricmanager   (machines with NVSwitch need it, in exactly the version of the driver)',
  803: `${RESTART}   (its driver was updated, and the old one is still loaded)`,
  804: 'install a driver for this GPU, and remove the package cuda-compat',
  999: `nvidia-modprobe -u -c=0   (makes /dev/nvidia-uvm); if that does not help, ${RESTART}`
}
