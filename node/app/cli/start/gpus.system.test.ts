/** How long `swarm start` waits for the GPUs' driver. */
import test from 'ava'
import { standIn } from '../../../machine/gpu/_smi.ts'
import { hasPrivilege } from '../../../machine/privileged/capabilities.ts'
import { makePlace, swarm } from '../_harness.ts'

const asRoot = hasPrivilege() ? test : test.skip

type Models = Array<{ model: string }>

asRoot('[needs root] the start waits for one call of nvidia-smi, also with eight slow GPUs', async (t) => {
  const gpuRows = Array.from({ length: 8 }, (_, index) => ({
    index: String(index),
    uuid: `GPU-${String(index).repeat(8)}-5a0f-3f2b-9a53-6a1b0c7d2e11`,
    name: 'NVIDIA H100 80GB HBM3',
    'memory.total': '81559',
    driver_version: '580.95.05',
    compute_cap: '9.0'
  }))
  // Whatever asks nvidia-smi a second time gets no answer, so the start must not wait for it.
  const { path, calls } = standIn(t, { gpuRows, delayMs: 2000, answersOnce: true })
  const place = makePlace(t)
  const env = {
    ...place.env,
    PATH: `${path}:${place.env['PATH'] ?? process.env['PATH']}`,
    SWARM_NETWORK: `gpus-${process.pid}`,
    SWARM_PROFILE: 'testnet',
    SWARM_MDNS: 'false',
    SWARM_LISTEN: '/ip4/127.0.0.1/tcp/0'
  }
  const at = { cwd: place.workDir, env }
  t.teardown(async () => void (await swarm(['stop', '--force'], at)))
  const started = await swarm(['start', '--detach'], at)
  t.is(started.code, 0, started.stderr)
  const { stdout } = await swarm(['status', '--json'], at)
  const { provider } = JSON.parse(stdout) as {
    provider: { settings: { units: Models } }
  }
  t.is(provider.settings.units.filter(({ model }) => model === 'h100').length, 8)
  t.regex(calls()[0] ?? '', /^--query-gpu=/)
})
