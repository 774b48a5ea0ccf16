import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { swarmVersion } from '../../core/installation.ts'
import { parseGpuRequest } from '../../../protocol/fit/gpu-grammar.ts'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import { NO_REQUIREMENTS } from '../../../protocol/messages/messages.ts'
import { needsProblem } from '../../../protocol/provider/bidding/offer.ts'
import { hoursProblem } from '../../../protocol/provider/hours.ts'
import { resolveConfig } from '../../core/config/index.ts'
import { providerSettings } from '../running/host/settings.ts'
import { type PoolFile, readPoolFile } from './file.ts'
import { expectedCapabilities } from './offer.ts'

const HOUR_MS = 3_600_000

function read(t: ExecutionContext, changes: object = {}): PoolFile {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-pool-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const kubernetes = { namespace: 'lab', name: 'swarm', slots: 4 }
  const file = { max: 4, gpus: 'A100:80GB:2', cpus: 8, memoryMib: 40_000, kubernetes, ...changes }
  writeFileSync(join(dir, 'pool.json'), JSON.stringify(file))
  return readPoolFile(join(dir, 'pool.json'))
}

test("a pool's file has defaults, and each mistake in it is named", (t) => {
  t.like(read(t), { idle: 120_000, startTimeout: 600_000 })
  t.throws(() => read(t, { idle: 'soon' }), { message: /pool\.json: idle: expected a duration/ })
  t.throws(() => read(t, { max: 256 }), { message: /max: expected a whole number from 1 to 255/ })
  t.throws(() => read(t, { maximum: 2 }), { message: /maximum/ })
  t.throws(() => read(t, { kubernetes: undefined }), { message: /either "kubernetes" or "slurm"/ })
})

test('a pool at zero refuses what no provider could run, but nothing for a driver that it does not know yet', (t) => {
  const { config } = resolveConfig({ flags: { sandbox: 'process' } })
  const host = { privileged: undefined, environment: undefined, resources: undefined, missing: [], swept: [] }
  const settings: ProviderSettings = {
    ...providerSettings(config, host, 'self', swarmVersion()),
    ...expectedCapabilities(config, read(t), swarmVersion()),
    pool: { max: 4, idleMs: 1, startTimeoutMs: 1, maxTimeMs: HOUR_MS }
  }
  const gpus = { ...parseGpuRequest('A100:2'), minCuda: '13.0' }
  const needs = { ...NO_REQUIREMENTS, gpus, cpus: 6, memoryMib: 24_000, termMs: 2 * HOUR_MS, isolation: 'any' }
  t.is(needsProblem(settings, needs), undefined)
  t.like(needsProblem(settings, { ...needs, memoryMib: 33_000 }), { field: 'memoryMib' })
  t.like(needsProblem(settings, { ...needs, isolation: 'full' }), { field: 'isolation' })
  const versions = { ...settings.versions, driver: '550.54', cuda: '12.4' }
  t.like(needsProblem({ ...settings, versions }, needs), { field: 'cuda' })
  t.like(hoursProblem(settings, needs, 0), { asked: '120m', have: '60m' })
  t.is(hoursProblem(settings, { ...needs, minNodes: 1 }, 0), undefined, 'it can resume on the next provider')
})
