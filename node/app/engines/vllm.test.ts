import { readFileSync } from 'node:fs'
import test, { type ExecutionContext } from 'ava'
import { driverMismatch } from '../../../protocol/fit/nvidia.ts'
import { bidFault } from '../../../protocol/market/bid.ts'
import { type GpuRequest, NO_REQUIREMENTS } from '../../../protocol/messages/messages.ts'
import { bidOf } from '../../../protocol/requester/_script.ts'
import { scratch } from '../../files/data/_sets.ts'
import type { JobSubmission } from '../../jobs/job.ts'
import { alternativesOf, demandsOf, packCandidates } from '../../jobs/running/requester/demands.ts'
import { knownModel } from './_models.ts'
import { ENGINE_SCRIPTS_DIR } from './engine.ts'
import { VLLM } from './vllm.ts'

async function demandsFor(
  t: ExecutionContext,
  config: object = {},
  explicit: Partial<GpuRequest> = {},
  own: Partial<JobSubmission> = {}
) {
  const model = knownModel({ 'model.safetensors': 1 }, { 'config.json': config })
  const service = VLLM.service({ address: 'hf:a/b', repository: 'a/b', model, flags: { gpus: '1' }, words: [] })
  const job = {
    needs: { ...NO_REQUIREMENTS, gpus: { models: [], minMemoryGb: 0, maxMemoryGb: 0, count: 1, ...explicit } },
    command: service.command,
    env: service.variables,
    source: { dir: await scratch(t) },
    requirements: service.flags.requirements,
    requirementsText: readFileSync(String(service.flags.requirements), 'utf8'),
    ...own
  } as unknown as JobSubmission
  const candidates = await packCandidates(job, await scratch(t))
  const parts = { archive: { sha256: '', sizeBytes: 0 }, data: [], image: undefined, candidates }
  return { ...demandsOf(job, parts, 'me')[0], alternatives: alternativesOf(job, parts, 'me') }
}

const gpu = (compute: string) => ({ ...bidOf().units[0]!, unit: `GPU-${compute}`, model: 'any', compute })
const quantized = (method: string) => ({ quantization_config: { quant_method: method } })

test('the requester rejects driver 580 only on GPUs for which the pinned vLLM has PTX', async (t) => {
  const rows: Array<[fits: boolean, compute: string, driver: string, config?: object, explicit?: object]> = [
    [false, '8.9', '570.1'],
    [true, '8.9', '580.1'],
    [true, '9.0', '580.1'],
    [false, '10.0', '590.1'],
    [false, '12.0', '580.1'],
    [false, '12.0', '580.1', { model_type: 'whisper' }],
    [true, '12.0', '595.1'],
    [true, '', '580.1'],
    [true, '12.0', ''],
    [true, '8.9', '580.1', quantized('awq')],
    [false, '9.0', '580.1', quantized('awq')],
    [false, '9.0', '580.1', quantized('gptq')],
    [true, '9.0', '580.1', quantized('fp8')],
    [true, '12.0', '580.1', {}, { minDriver: '580' }],
    [true, '12.0', '580.1', {}, { minCuda: '0' }]
  ]
  for (const [fits, compute, driver, config, explicit] of rows) {
    const { needs } = await demandsFor(t, config, explicit)
    const bid = bidOf({ units: [gpu(compute)], versions: { ...bidOf().versions, driver } })
    t.is(bidFault(needs, bid), fits ? undefined : 'driver', JSON.stringify([compute, driver, config, explicit]))
  }
})

test('a provider with mixed GPUs is still asked, and a refusal names vLLM', async (t) => {
  const { needs, driverReason = '' } = await demandsFor(t)
  t.is(driverMismatch(needs.gpus, { driver: '580.1' }, [gpu('12.0'), gpu('8.9')]), undefined)
  t.like(driverMismatch(needs.gpus, { driver: '580.1' }, [gpu('12.0')]), { asked: '595', have: '580.1' })
  t.regex(driverReason, /from compute capability 10.0, vllm \S+ needs driver 595/)
})

test("only a user's own vLLM may fall back to an older driver, and only a pin excludes bids", async (t) => {
  t.deepEqual((await demandsFor(t)).alternatives, [])
  const own = async (requirementsText: string) =>
    await demandsFor(t, {}, {}, { requirements: '/own.txt', requirementsText })
  const pinned = 'vllm==0.35.0\ntorch==2.14.0'
  for (const text of [pinned, 'vllm==0.35.0', 'vllm', 'trl[peft,vllm]', 'openrlhf']) {
    const { needs, alternatives } = await own(text)
    t.is(needs.gpus?.ptx?.driver, text === pinned ? '595' : undefined, text)
    t.true(needs.gpus?.ptxFromLock, text)
    t.like(alternatives[0]?.choices[0].needs.gpus, { ptx: undefined, ptxFromLock: undefined, minCuda: '0' }, text)
  }
  // A lock, or the local environment, replaces the engine's file but not its directory.
  const locked = {
    requirements: undefined,
    requirementsText: undefined,
    source: { dir: ENGINE_SCRIPTS_DIR },
    packages: { text: 'vllm==0.35.0' }
  }
  t.is((await demandsFor(t, {}, {}, locked)).alternatives.length, 1)
  const { needs, alternatives } = await own('vllm\ntorch==2.9.0')
  t.deepEqual([needs.gpus?.ptxFromLock, alternatives], [undefined, []], 'CUDA 12 has no such rule')
})
