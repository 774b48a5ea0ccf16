/** A provider whose NVML fails in a lease of one of its two GPUs. Only the driver is a stand-in. */
import { fileURLToPath } from 'node:url'
import ava from 'ava'
import type { LogEvent } from '../../node/core/events/events.ts'
import { whyNoCompiler } from '../../node/lease/gpus/_cuda.ts'
import { startTwoGpus, UUIDS } from '../../node/lease/gpus/_two-gpus.ts'
import { NEEDS, Stage, test } from './_stage.ts'

const it = whyNoCompiler() === '' ? test : ava.skip
const PROGRAM = "import glob; print('sees', len(glob.glob('/dev/nvidia[0-9]*')))"

it(`${NEEDS} [needs gcc] GPUs are leased only together`, async (t) => {
  const gpu = await startTwoGpus()
  t.teardown(() => gpu.stop())
  gpu.plan('counts-all 1 nvmlInit_v2 hang')
  const env = { GPU_MACHINE: String(gpu.host.pid), SWARM_CPU_UNIT_CORES: '0', SWARM_PACKAGE_INDEXES: ',' }
  const stage = await Stage.up({
    providers: 1,
    requesters: 1,
    cpus: 2,
    memoryMib: 3000,
    env: (_, role): Record<string, string> => (role === 'provider' ? env : {}),
    main: (_, role) => (role === 'provider' ? fileURLToPath(new URL('_gpu-main.ts', import.meta.url)) : undefined)
  })
  t.teardown(() => stage.down())
  const { requester } = stage
  const [provider = requester] = stage.providers
  for (const id of UUIDS) await stage.event(provider, ({ event, unit }) => event === 'gpu:passed' && unit === id, id)

  // The offer arrives while the probe still waits for NVML.
  await stage.swarm(requester, ...stage.program(PROGRAM, ['--gpus', '1', '--wait', '5m', '--detach']))
  await stage.event(provider, ({ event, type }) => event === 'message:received' && type === 'jobOffer', 'the offer')
  gpu.plan('counts-all 1')
  const isAnswer = ({ event, type, code }: LogEvent): boolean =>
    event === 'message:sent' && (type === 'bid' || code === 'gpu-count')
  t.like(await stage.event(provider, isAnswer, 'the first answer'), { code: 'gpu-count' })

  const refused = await stage.swarm(requester, ...stage.program(PROGRAM, ['--gpus', '1']))
  t.not(refused.code, 0)
  t.regex(refused.stderr, /needs 1, has 2 only together, as NCCL fails on fewer/)
  t.regex((await stage.swarm(provider, 'status')).stderr, /leased only together.*nvmlDeviceGetHandleByIndex/)

  const whole = await stage.swarm(requester, ...stage.program(PROGRAM, ['--gpus', '2']))
  t.is(whole.code, 0, whole.stderr)
  t.regex(whole.stdout, /sees 2/)
  await stage.checkHistory(t)
})
