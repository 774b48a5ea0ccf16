/** Decides between real GPUs and mocks. */
import { detectGpus, type GpuDetectionOptions } from '../../../node/machine/gpu/detect.ts'
import { visibleGpus } from '../../../node/machine/gpu/visible.ts'
import { runSmi } from '../../../node/machine/privileged/gpu/smi.ts'
import { namesIn } from '../../../node/machine/privileged/host/read.ts'

/**
 * Returns the UUIDs of the GPUs to test. The list is empty only if the machine shows no evidence of a GPU.
 * @throws Error if a GPU or its driver is present but unusable, since passing on a mock would hide that
 */
export async function gpusToTest(
  env: NodeJS.ProcessEnv = process.env,
  searchPaths: GpuDetectionOptions = {}
): Promise<string[]> {
  const detected = await detectGpus(searchPaths)
  const visible = visibleGpus({ ...detected, amdGpus: [] }, env)
  const problems = [...detected.problems, ...visible.problems]
  if (visible.units.length > 0) {
    for (const problem of problems) console.warn(problem)
    return visible.units
  }
  if (detected.amdGpus.length > 0) problems.push('these tests do not support AMD GPUs')
  const smi = await runSmi('nvidia-smi', ['-L'], searchPaths.path)
  if (smi !== undefined) problems.push(`\`nvidia-smi -L\` prints "${smi.text.trim()}"`)
  else if (namesIn(searchPaths.deviceFolder ?? '/dev').some((name) => name.startsWith('nvidia')))
    problems.push("NVIDIA's device nodes exist, but nvidia-smi is missing")
  if (problems.length === 0) return []
  throw new Error(`this machine's GPU cannot be tested: ${problems.join('; ')}. Run \`scripts/swarm doctor --gpu\``)
}
