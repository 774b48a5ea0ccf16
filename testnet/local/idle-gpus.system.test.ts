/** An owner acts on her queue, and ends jobs whose GPUs are idle. Only the GPU is a stand-in. */
import test from 'ava'
import { whyNoCompiler } from '../../node/lease/gpus/_cuda.ts'
import { GpuMachine } from './_gpu-machine.ts'
import { TIMEOUT_MS } from './_running.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { until } from './process.ts'

const hasCompiler = whyNoCompiler() === ''
const onStage = hasCompiler ? it : test.serial.skip
const NEEDS_GCC = `${NEEDS.slice(0, -1)}${hasCompiler ? '' : '; there is no gcc'}]`.replace('Ray', 'gcc, Ray')

/** Exits with 0 after it has used its grace period. */
const IDLE_PROGRAM = `
import signal, sys, time
def save(*_):
    time.sleep(2)
    print('saved', flush=True)
    sys.exit(0)
signal.signal(signal.SIGTERM, save)
print('started', flush=True)
time.sleep(300)
`

onStage(`${NEEDS_GCC} an idle job is warned, ended with its grace period, and makes room for the next`, async (t) => {
  const machine = await GpuMachine.start()
  t.teardown(async () => await machine.stop())
  const stage = await Stage.up({
    providers: 1,
    requesters: 1,
    seed: 14,
    cpus: 2,
    memoryMib: 3000,
    env: (_, role): Record<string, string> => (role === 'provider' ? machine.env : {}),
    main: (_, role) => (role === 'provider' ? machine.main : undefined)
  })
  t.teardown(async () => await stage.down())
  const provider = stage.testnet.node(0)
  const requester = stage.testnet.node(1)
  await stage.event(provider, ({ event }) => event === 'gpu:passed', 'the test of the GPU')
  const set = await stage.swarm(provider, 'provider', 'set', '--end-idle', '30s')
  t.regex(set.stderr, /ends jobs with idle GPUs: after 30/)

  const idle = stage.start(requester, stage.program(IDLE_PROGRAM, ['--gpus', '1']))
  await idle.waitFor('stdout', /started/)
  const flags = ['--gpus', '1', '--wait', '5m']
  const unwantedFlags = ['--gpus', '1', '--wait', '1m', '--name', 'unwanted']
  const refused = stage.start(provider, stage.program("print('never')", unwantedFlags))
  await until('the job to queue', async () => (await stage.testnet.status(provider))?.provider.queue, TIMEOUT_MS)
  const refusal = await stage.swarm(provider, 'provider', 'end', 'unwanted')
  t.regex(refusal.stderr, /will not run on this machine/)
  const next = stage.start(provider, stage.program("print('my turn')", flags))

  const { code, stdout, stderr } = await idle.ended
  t.log(stdout, stderr)
  t.not(code, 0)
  t.regex(stdout, /saved/)
  t.regex(stdout + stderr, /ends in 15s unless it uses a GPU.*is being ended.*was preempted.*left its GPUs idle/s)

  t.like(await next.ended, { code: 0 })
  const unwanted = await refused.ended
  t.log(unwanted.stderr)
  t.not(unwanted.code, 0)
  t.regex(unwanted.stderr, /its owner refused/)
  await stage.checkHistory(t)
})
