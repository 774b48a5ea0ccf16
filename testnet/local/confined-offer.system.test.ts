/** A provider's first start in a terminal, on a machine with a GPU. Only the GPU is a stand-in. */
import { tmpdir } from 'node:os'
import test, { type ExecutionContext } from 'ava'
import { makePlace, start } from '../../node/app/cli/_harness.ts'
import { inTerminal } from '../../node/app/terminal/_terminal.ts'
import { hasRootSettings } from '../../node/core/config/root-settings.ts'
import { whyNoCompiler } from '../../node/lease/gpus/_cuda.ts'
import { confinementProblem } from '../../node/machine/privileged/monitor/support.ts'
import { GpuMachine } from './_gpu-machine.ts'
import { NEEDS, test as staged } from './_stage.ts'
import { testnetEnvironment } from './process.ts'

const problem = whyNoCompiler() || (await confinementProblem(tmpdir()))
const it = problem === undefined ? staged : test.serial.skip
const TITLE = problem === undefined ? NEEDS : `[needs gcc and confinement: ${problem}]`
const START = 'start --network lab --listen /ip4/127.0.0.1/tcp/0 --no-mdns --no-map-ports --no-public-dht'.split(' ')

/** Presses Enter at these questions, and stops the node once it runs. @param plan how CUDA behaves */
async function firstStart(t: ExecutionContext, questions: string[], plan?: string) {
  const { dataDir, workDir } = makePlace(t)
  const machine = await GpuMachine.start()
  t.teardown(() => machine.stop())
  machine.plan(plan)
  const terminal = inTerminal([...questions.map((text) => [text, '\r'] as const), ['running; Ctrl+C stops it', '\x03']])
  const within = [...terminal, 'nsenter', `--mount=/proc/${machine.env['GPU_MACHINE']}/ns/mnt`, '--']
  const env = testnetEnvironment({ SWARM_DATA_DIR: dataDir, TERM: 'xterm' })
  const { code, stdout } = await start(START, { cwd: workDir, env, within }).ended
  t.is(code, 0, stdout)
  return { stdout, isConfined: hasRootSettings(dataDir) }
}

it(`${TITLE} if a job and the GPU test pass without root, Enter confines the node`, async (t) => {
  const { stdout, isConfined } = await firstStart(t, ['1, 2 or 3?', '[Y/n]'])
  t.true(isConfined, stdout)
})

it(`${TITLE} if the GPU fails its test, the node keeps root and says why`, async (t) => {
  const { stdout, isConfined } = await firstStart(t, ['1, 2 or 3?'], 'cuInit 999')
  t.regex(stdout, /the node keeps root: rtx4090: /)
  t.false(isConfined)
})
