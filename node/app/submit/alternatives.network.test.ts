/** Where a job runs if no provider can take its build of torch, or has the driver that its vLLM prefers. */
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { NO_REQUIREMENTS } from '../../../protocol/messages/messages.ts'
import type { JobSubmission } from '../../jobs/job.ts'
import { needs, TestNetwork, unit } from '../../jobs/running/_network.ts'
import { projectFolder } from '../../lease/environment/project/_project.ts'
import { venvFiles } from '../../lease/environment/project/local/_environment.ts'
import { until } from '../../network/p2p/_net.ts'
import { readExtras } from './job/extras.ts'
import { withProject } from './job/packages.ts'
import { swarmVersion } from '../../core/installation.ts'

const GPU_JOB = { ...needs, nodes: 1, gpus: { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1 } }
const VERSIONS = { swarm: swarmVersion(), ray: '2.60.0', python: '3.11', arch: 'x64' }

async function open(t: ExecutionContext) {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const requester = await network.start('requester', 'requester')
  const addProvider = async (name: string, compute: string, driver: string): Promise<void> => {
    const units = [{ ...unit, unit: 'GPU-0', model: 'any', vramMib: 24_000, memoryGb: 24, compute }]
    const settings = { units, diskMib: 10_000, builds: true, indexes: ['pytorch'], versions: { ...VERSIONS, driver } }
    await network.start(name, 'provider', { settings })
    const count = network.nodes.size - 1
    await until(async () => (await requester.providers(NO_REQUIREMENTS)).providers.length === count, name)
  }
  const run = async (more: Partial<JobSubmission>) => {
    const { job } = await requester.submit(await network.submission(undefined, { needs: GPU_JOB, ...more }))
    const { outcome, members, packageChanges } = await requester.wait(job)
    return [outcome?.cause, members[0]?.name, packageChanges]
  }
  return { addProvider, run }
}

test.serial("PyPI's build of torch replaces the user's only if no provider can take that", async (t) => {
  const dir = projectFolder(t, { ...venvFiles('.venv', [{ name: 'torch', version: '2.13.0+cu126' }], '3.11') })
  const fields = { command: ['make'], needs: GPU_JOB, ...readExtras({ requirements: 'local' }) }
  const { job } = await withProject(fields, dir, false, { HOME: join(dir, 'home'), PIP_NO_INDEX: '1' })
  const { addProvider, run } = await open(t)
  await addProvider('rtx-5090', '12.0', '580.1')
  t.deepEqual(await run(job), ['succeeded', 'rtx-5090', ["PyPI's build of torch instead of yours"]])
  await addProvider('rtx-4090', '8.9', '580.1')
  t.deepEqual(await run(job), ['succeeded', 'rtx-4090', undefined])
})

test.serial("a user's own vLLM takes an older driver only if no provider has the newer one", async (t) => {
  const { addProvider, run } = await open(t)
  const job = { requirementsText: 'vllm==0.35.0\ntorch==2.14.0\n' }
  await addProvider('older', '10.0', '580.1')
  t.deepEqual(await run(job), ['succeeded', 'older', ['driver 580.1 instead of 595, which some kernels of vLLM need']])
  await addProvider('newer', '10.0', '595.1')
  t.deepEqual(await run(job), ['succeeded', 'newer', undefined])
})
