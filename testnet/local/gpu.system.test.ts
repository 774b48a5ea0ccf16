/** The life cycle of a GPU: a provider tests and offers it, a job computes on it, and it breaks. Only the GPU is a stand-in. */
import test from 'ava'
import { whyNoCompiler } from '../../node/lease/gpus/_cuda.ts'
import { responseJson } from '../../node/app/http/client.ts'
import type { UsageSample } from '../../node/core/usage/view.ts'
import { GpuMachine } from './_gpu-machine.ts'
import { TIMEOUT_MS } from './_running.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { until } from './process.ts'

const hasCompiler = whyNoCompiler() === ''
const onStage = hasCompiler ? it : test.serial.skip
const canRun = hasCompiler && !NEEDS.includes(':')
const NEEDS_GCC = `${NEEDS.slice(0, -1)}${hasCompiler ? '' : '; there is no gcc'}]`.replace('Ray', 'gcc, Ray')

let machine: GpuMachine
let stage: Stage
test.before(async () => {
  if (!canRun) return
  machine = await GpuMachine.start()
  stage = await Stage.up({
    providers: 1,
    requesters: 1,
    seed: 13,
    cpus: 2,
    memoryMib: 3000,
    env: (_, role): Record<string, string> =>
      role === 'provider' ? { ...machine.env, SWARM_CPU_UNIT_CORES: '1' } : {},
    main: (_, role) => (role === 'provider' ? machine.main : undefined)
  })
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
  await (machine as GpuMachine | undefined)?.stop()
})

/** Prints the GPUs that it can see, and whether CUDA starts. With $WAIT it goes on until it is ended. */
const PROGRAM = `
import ctypes, glob, os, time
nodes = glob.glob('/dev/nvidia[0-9]*')
print('sees', nodes, 'CUDA', ctypes.CDLL('libcuda.so.1').cuInit(0) if nodes else None, flush=True)
while os.environ.get('WAIT'): time.sleep(1)
`

onStage(
  `${NEEDS_GCC} a GPU that passed its test is leased and its use is seen on both sides; once it breaks, it is withdrawn with the reason`,
  async (t) => {
    const { requester } = stage
    const [provider = requester] = stage.providers
    const passed = await stage.event(provider, ({ event }) => event === 'gpu:passed', 'the test of the GPU')
    t.is(passed['cuda'], '13.0')

    const flags = ['--gpus', 'RTX4090', '--env', 'WAIT=1']
    const training = stage.start(requester, stage.program(PROGRAM, flags))
    await training.waitFor('stdout', /sees \['\/dev\/nvidia1'\] CUDA 0/)
    machine.set({ utilisationPct: 87, memoryMib: 9000 })
    const job = await training.job()

    const beside = await stage.swarm(requester, ...stage.program(PROGRAM))
    t.is(beside.code, 0, beside.stderr)
    t.regex(beside.stdout, /sees \[\] CUDA None/, 'a job without GPUs runs beside it and sees none')

    const isBusy = ({ model, peak }: { model: string; peak: UsageSample }): boolean =>
      model === 'rtx4090' && peak.utilisationPct === 87 && peak.memoryMib === 9000
    await until(
      'the provider to see the load',
      async () => {
        const leases = (await stage.testnet.status(provider))?.provider.leases ?? []
        return leases.some(({ usage = [] }) => usage.some(isBusy)) || undefined
      },
      TIMEOUT_MS
    )
    await until(
      'the requester to see the load',
      async () => {
        const { usage = [] } = await responseJson(
          stage.testnet.client(requester).jobs[':job'].story.$get({ param: { job } })
        )
        return usage.some(({ meters }) => meters.some(isBusy)) || undefined
      },
      TIMEOUT_MS
    )

    machine.set({ utilisationPct: 0, memoryMib: 1 })
    machine.plan('cuInit 999')
    machine.report(79, 'GPU has fallen off the bus.')
    const { code, stderr } = await training.ended
    t.not(code, 0)
    t.regex(stderr, /a GPU of this provider \(rtx4090\) failed, .*fallen off the bus \(Xid 79\)/)
    const tested = 'CUDA_ERROR_UNKNOWN (999)'
    await stage.event(
      provider,
      ({ event, reason }) => event === 'gpu:failed' && String(reason).includes(tested),
      'the failed test'
    )
    const status = await until(
      'the GPU to be withdrawn',
      async () => {
        const { stdout } = await stage.swarm(provider, 'status')
        return stdout.includes(tested) ? stdout : undefined
      },
      TIMEOUT_MS
    )
    t.regex(status, /^offers +CPU /m)
    t.regex(status, /^not offered +rtx4090: the CUDA test failed: /m)
    await stage.checkHistory(t)
  }
)
