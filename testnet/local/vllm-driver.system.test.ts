/** A job gets vLLM through another package, so only its lock shows that a Blackwell GPU needs a newer driver. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { scratch } from '../../node/files/data/_sets.ts'
import type { JobView } from '../../node/jobs/job.ts'
import { whyNoCompiler } from '../../node/lease/gpus/_cuda.ts'
import { GpuMachine } from './_gpu-machine.ts'
import { NEEDS, Stage, test } from './_stage.ts'
import { makeIndex } from './_wheels.ts'

const withCompiler = whyNoCompiler() === '' ? test : ava.serial.skip
const PACKAGES = [
  { name: 'trainer', version: '1.0', needs: ['vllm'], text: '' },
  { name: 'vllm', version: '0.35.0', needs: ['cuda-toolkit'], text: '' },
  { name: 'vllm', version: '0.34.0', needs: ['cuda-toolkit'], text: '' },
  { name: 'cuda_toolkit', version: '13.2.1', text: '' }
]

withCompiler(
  `${NEEDS.replace('Ray', 'gcc, Ray')} driver 580 is the last resort only for the vLLM that needs 595`,
  async (t) => {
    const folder = await scratch(t)
    const machine = await GpuMachine.start('12.0')
    t.teardown(async () => await machine.stop())
    const env = {
      ...machine.env,
      ...makeIndex(join(folder, 'index'), PACKAGES),
      SWARM_ENVIRONMENTS_DIR: join(folder, 'environments')
    }
    const stage = await Stage.up({
      providers: 1,
      requesters: 1,
      env: (_, role) => (role === 'provider' ? env : {}),
      main: (_, role) => (role === 'provider' ? machine.main : undefined)
    })
    t.teardown(async () => await stage.down())
    await stage.event(stage.testnet.node(0), ({ event }) => event === 'gpu:passed', 'the test of the GPU')
    const changesWith = async (requirements: string): Promise<string[]> => {
      const file = join(folder, 'requirements.txt')
      writeFileSync(file, requirements)
      const program = stage.program('import vllm', ['--gpus', '1', '--requirements', file, '--json'])
      const { code, stdout, stderr } = await stage.swarm(stage.requester, ...program)
      t.is(code, 0, stdout + stderr)
      return (JSON.parse(stdout) as { view: JobView }).view.packageChanges ?? []
    }
    t.deepEqual(await changesWith('trainer\n'), ['driver 580.65.06 instead of 595, which some kernels of vLLM need'])
    t.deepEqual(await changesWith('trainer\nvllm<0.35\n'), [])
  }
)
