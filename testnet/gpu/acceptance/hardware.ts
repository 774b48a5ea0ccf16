/** Decides between real GPUs and mocks. */
import { detectGpus, type Places } from '../../../node/machine/gpu/detect.ts'
import { visibleGpus } from '../../../node/machine/gpu/visible.ts'
import { runSmi } from '../../../node/machine/privileged/gpu/smi.ts'
import { namesIn } from '../../../node/machine/privileged/host/read.ts'

/**
 * The UUIDs of the GPUs to test. Empty only on a machine without any trace of one.
 * @throws Error if a GPU or its driver is there but unusable, since a pass on a mock would hide that
 */
export async function gpusToTest(env: NodeJS.ProcessEnv = process.env, places: Places = {}): Promise<string[]> {
  const found = await detectGpus(places)
  const visible = visibleGpus({ ...found, amdGpus: [] }, env)
  const problems = [...found.problems, ...visible.problems]
  if (visible.units.length > 0) {
    for (const problem of problems) console.warn(problem)
    return visible.units
  }
  if (found.amdGpus.length > 0) problems.push('these tests do not support AMD GPUs')
  const smi = await runSmi('nvidia-smi', ['-L'], places.path)
  if (smi !== undefined) problems.push(`\`nvidia-smi -L\` prints "${smi.text.trim()}"`)
  else if (namesIn(places.deviceFolder ?? '/dev').some((name) => name.startsWith('nvidia')))
    problems.push("NVIDIA's device nodes exist, but nvidia-smi is missing")
  if (problems.length === 0) return []
  throw new Error(`this machine's GPU cannot be tested: ${problems.join('; ')}. Run \`scripts/swarm doctor --gpu\``)
}
