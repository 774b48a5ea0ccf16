import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { canHold, layerCapacity } from '../../../protocol/fit/split.ts'
import { testHub } from '../../files/models/_hub.ts'
import { layerBytes, writeGguf } from './_gguf.ts'
import { knownModel as modelWith } from './_models.ts'
import type { ServedModel } from './engine.ts'
import type { ServeFlags } from './flags.ts'
import { fetchModelMetadata } from './service/model.ts'
import { readService } from './service/submission.ts'

/** The shape of Llama 3 70B in Q4_K_M, where half of the layers have more bits. */
const LARGE: ServedModel = {
  ...modelWith({ 'b-Q4_K_M.gguf': 42.5 }),
  gguf: {
    numbers: { block_count: 80, embedding_length: 8192, 'attention.head_count': 64, 'attention.head_count_kv': 8 },
    tensors: [
      { name: 'token_embd.weight', bytes: 591e6, rows: 128_256 },
      { name: 'output.weight', bytes: 862e6, rows: 128_256 },
      ...Array.from({ length: 80 }, (_, at) => ({ name: `blk.${at}.all`, bytes: at % 2 ? 544e6 : 482e6, rows: 0 }))
    ],
    quantizations: Object.entries({ Q2_K: 26e9, Q3_K_M: 34e9, Q4_K_M: 42.5e9, Q8_0: 75e9 }).map(([label, bytes]) => ({
      label,
      bytes
    }))
  }
}

const serve = (flags: ServeFlags, ...words: string[]) => readService(flags, ['hf:a/b', ...words], {}, LARGE)

async function describe(t: ExecutionContext, files: Record<string, Buffer>): Promise<ServedModel | undefined> {
  const hub = await testHub({ 'a/b': { commit: 'c0'.repeat(20), files } })
  t.teardown(() => hub.close())
  return await fetchModelMetadata(['hf:a/b'], { modelHub: hub.url }, {}, { gpus: '1' })
}

// Serial, because other tests can block this thread until the request for metadata times out.
test.serial('the headers of all parts give the size of each layer, and an invalid file is refused', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-gguf-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const shape = { layers: 3, width: 128, feedForward: 256, parts: 2 }
  const files = Object.fromEntries(writeGguf(dir, shape).map((path) => [basename(path), readFileSync(path)]))
  const { numbers, tensors, quantizations } = (await describe(t, { ...files, 'b.IQ2_XS.gguf': Buffer.alloc(9) }))!.gguf!
  t.like(numbers, { block_count: 3, 'attention.head_count': 2 })
  const matrices = tensors.filter(({ name }) => /^blk\.1\.(?!.*norm)/.test(name))
  t.true(Math.abs(matrices.reduce((sum, { bytes }) => sum + bytes, 0) - layerBytes(shape)) < 32)
  const whole = Buffer.concat(Object.values(files))
  t.deepEqual(quantizations, [
    { label: 'Q8_0', bytes: whole.length },
    { label: 'IQ2_XS', bytes: 9 }
  ])
  for (const bytes of [whole.subarray(4), whole.subarray(0, 2000), whole.subarray(0, 100_000)])
    await t.throwsAsync(describe(t, { 'b.gguf': bytes }), { message: /no valid GGUF file/ })
})

test('a 70B model asks for one large GPU, or a split that 24, 16 and 12 GB hold', (t) => {
  const { job, parallelRequests } = serve({ gpus: '1' })
  const split = job.split!
  t.like(job.needs, { nodes: 1, gpus: { minMemoryGb: 44 } })
  t.is(parallelRequests, 4)
  t.is(split.isolation, 'network')
  const fits = (...gbs: number[]) =>
    canHold(
      80,
      gbs.map((gb, rank) => layerCapacity(split, gb * 1024, rank, gbs.length))
    )
  t.deepEqual([fits(24, 16, 12), fits(24, 16)], [true, false])
  t.deepEqual(
    split.smaller?.map(({ label }) => label),
    ['Q3_K_M', 'Q2_K']
  )
  // Each token takes 4 KiB in a layer.
  t.is(serve({ gpus: '1' }, '-c', '16384').job.split!.layerMib - split.layerMib, 32)
  for (const flags of [{ gpus: '2' }, { gpus: '1', nodes: '1' }]) t.is(serve(flags).job.split, undefined)
})

test('with a GPU size or placement flags, the rest of the model gets RAM on one provider', (t) => {
  const { job } = serve({ gpus: '24GB..' })
  t.like(job, { split: undefined, needs: { gpus: { minMemoryGb: 24 } } })
  t.true(job.needs.memoryMib > 20_000 && job.needs.memoryMib < 30_000)
  t.throws(() => serve({ gpus: '24GB..', memory: '4GB' }), { message: /do not fit in --memory 4GB/ })
  t.like(serve({ gpus: '1' }, '--cpu-moe').job, { split: undefined, needs: { gpus: { minMemoryGb: 0 } } })
})

test('a request for all layers on GPUs is still split, and an unknown size is refused', (t) => {
  for (const layers of ['99', 'all', '-1']) t.truthy(serve({ gpus: '1' }, '-ngl', layers).job.split)
  t.is(serve({ gpus: '1' }, '-ngl', '40').job.split, undefined)
  t.throws(() => readService({ gpus: '1' }, ['hf:a/b-GGUF'], {}), { message: /how much GPU memory/ })
})

test('--nodes splits equally between isolated networks, and warns about strangers', (t) => {
  const needs = { nodes: 2, isolation: 'network', gpus: { minMemoryGb: 24 } }
  t.like(serve({ gpus: '1', nodes: '2' }).job, { split: undefined, trustsMembers: true, needs })
  t.regex(serve({ gpus: '1', nodes: '2', isolation: 'files' }).job.needs.isolation ?? '', /network/)
  t.true(serve({ nodes: '2' }).job.trustsMembers)
  t.throws(() => serve({ gpus: '16GB', nodes: '2' }), { message: /needs 24 GB on each GPU/ })
})

test("the user's archive replaces the default build, and --requirements still means xllamacpp", (t) => {
  const { requirements = '' } = serve({ gpus: '1', data: [`llama-cpp=${import.meta.filename}`] }).job
  t.notRegex(readFileSync(requirements, 'utf8'), /llama/)
  t.is(serve({ gpus: '1', requirements }, '--n_ctx=512').job.command[1], 'llama_server.py')
  for (const flag of ['--n_ctx=512', '--ctx-size=512'])
    t.throws(() => serve({ gpus: '1' }, flag), { message: /not a flag of llama-server/ })
})
