/** The fine-tuning program, unsplit and split, against plain transformers and PEFT. */
import { globSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import { openJobApi } from '../../node/files/job-api/_listener.ts'
import { jsonOf, reply } from '../../node/files/job-api/route.ts'
import { unavailableReason } from '../../node/machine/privileged/_lab.ts'
import { whyNoMockCuda } from '../gpu/cuda/mock.ts'
import { until } from '../local/process.ts'
import type { Ranks } from '../sync/ranks.ts'
import {
  type Metrics,
  openRanks,
  TUNING_PROGRAM_DIR,
  type TuningRunResult,
  type TuningRunOptions,
  TuningLab
} from './lab.ts'

const ARCHITECTURES = JSON.parse(readFileSync(join(TUNING_PROGRAM_DIR, 'architectures.json'), 'utf8')) as string[]
const EXACT = 1e-4
const WITH_8_BITS = 0.02
const layers = [1, 2, 1]

const [noSandbox, noMock] = await Promise.all([unavailableReason(), whyNoMockCuda()])
let opened: Promise<Ranks> | undefined
ava.after.always(async () => (await opened)?.[Symbol.dispose]())

function test(title: string, run: (t: ExecutionContext) => Promise<void>, missing = noSandbox): void {
  if (missing) ava.serial.skip(`[${missing}] ${title}`, run)
  else ava.serial(title, run)
}

async function labOf(architecture: string): Promise<TuningLab> {
  opened ??= openRanks()
  return await TuningLab.create(await opened, architecture)
}

function close(t: ExecutionContext, actual: number[], expected: number[], tolerance: number): void {
  t.is(actual.length, expected.length)
  const worst = Math.max(...actual.map((value, at) => Math.abs(value - (expected[at] ?? NaN))))
  t.true(worst <= tolerance, `${actual.join()} differs from ${expected.join()} by ${worst}`)
}

function sameLosses(t: ExecutionContext, { metrics }: TuningRunResult, expected: Metrics, tolerance = EXACT): void {
  const losses = (rows: Metrics): number[] => rows.flatMap((row) => [row.train_loss, row.valid_loss])
  close(t, losses(metrics), losses(expected), tolerance)
}

async function adaptersLoad(
  t: ExecutionContext,
  lab: TuningLab,
  { output, metrics, base_bits }: TuningRunResult
): Promise<void> {
  const folders = ['checkpoints/2', 'checkpoints/3', 'adapter'].map((name) => join(output, name))
  const reported = metrics.slice(1).map((row) => row.valid_loss)
  close(t, await lab.validate(folders, base_bits), reported, EXACT)
}

/** Returns the logs of a run in which every member fails. */
async function failure(t: ExecutionContext, lab: TuningLab, tuning: TuningRunOptions): Promise<string> {
  const ranks = await Promise.all(lab.start(tuning).map(async (rank) => await rank.waitForExit()))
  for (const { code, log } of ranks) t.not(code, 0, log)
  return ranks.map(({ log }) => log).join('\n')
}

for (const architecture of ARCHITECTURES)
  test(`${architecture}: three stages have the losses of plain PEFT, which loads their adapters`, async (t) => {
    const lab = await labOf(architecture)
    const lora = await lab.reference(16)
    const qlora = await lab.reference(4)
    t.true((lora[0]?.train_loss ?? 0) - (lora[3]?.train_loss ?? NaN) > 10 * WITH_8_BITS, 'the model learns')
    sameLosses(t, await lab.tune({ layers, env: { ACTIVATION_BITS: '8' } }), lora, WITH_8_BITS)
    const split = await lab.tune({ layers, env: { BASE_BITS: 'auto' } })
    sameLosses(t, split, qlora)
    await adaptersLoad(t, lab, split)
  })

test('an unsplit run has the losses of plain PEFT in 16 and 4 bits, names its base, and skips the vision tower', async (t) => {
  const lab = await labOf('gemma3')
  for (const bits of [16, 4]) {
    const tuned = await lab.tune({ env: { BASE_BITS: `${bits}`, BASE_MODEL: 'owner/model' } })
    sameLosses(t, tuned, await lab.reference(bits))
    await adaptersLoad(t, lab, tuned)
    t.false(readFileSync(join(tuned.output, 'adapter/adapter_model.safetensors')).includes('vision'))
    t.regex(readFileSync(join(tuned.output, 'adapter/adapter_config.json'), 'utf8'), /_or_path": "owner\/model"/)
  }
})

test('four stages read the model once between them, and send a quarter of the bytes in 8 bits', async (t) => {
  const lab = await labOf('llama')
  // Only two or three of the micro-batches fit in flight.
  const tune = async (ACTIVATION_BITS: string): Promise<TuningRunResult> =>
    await lab.tune({ layers: [1, 1, 1, 1], env: { ACTIVATION_BITS, MAX_TOKENS: '30' } })
  const full = await tune('full')
  const quantized = await tune('8')
  sameLosses(t, full, await lab.reference())
  const total = ({ members }: TuningRunResult, key: 'readBytes' | 'sentBytes'): number =>
    members.reduce((sum, member) => sum + member[key], 0)
  const modelBytes = globSync(`${lab.data}/model/*.safetensors`).reduce((sum, file) => sum + statSync(file).size, 0)
  close(t, [total(full, 'readBytes') / modelBytes], [1], 0.05)
  close(t, [total(quantized, 'sentBytes') / total(full, 'sentBytes')], [66 / 256], 0.01)
  t.like(full.members, [{ steps: [1, 2, 3, 4] }, { steps: { length: 0 } }])
})

test('one slow link makes all stages send 8 bits', async (t) => {
  const env = { ACTIVATION_BITS: 'auto', FIRST_UPLINK_MBPS: '100', N_EPOCHS: '1' }
  t.like(await (await labOf('llama')).tune({ layers, env }), { activation_bits: 8 })
})

test('after a member is killed during a checkpoint, any partition resumes from the previous one', async (t) => {
  const lab = await labOf('gemma3_text')
  const expected = await lab.reference()
  const storage = join(lab.data, 'storage')
  await failure(t, lab, { layers, storage, env: { CHECKPOINT_SECONDS: '0', KILL_AT_WRITE: 'fine-tuning/parts/3/1-3' } })
  for (const next of [{ env: { CHECKPOINT_SECONDS: '3600' } }, { layers: [2, 2], env: { CHECKPOINT_SECONDS: '0' } }]) {
    const resumed = await lab.tune({ ...next, storage })
    t.deepEqual(resumed.members[0]?.steps, [3, 4])
    sameLosses(t, resumed, expected)
    await adaptersLoad(t, lab, resumed)
  }
  t.deepEqual(readdirSync(join(storage, 'fine-tuning/parts')), ['3'])

  rmSync(join(storage, 'fine-tuning/parts/3/2-4'))
  const restarted = await lab.tune({ layers: [2, 2], storage })
  t.regex(restarted.log, /a part of the checkpoint of step 3 was lost/)
  sameLosses(t, restarted, expected)
})

test('a deadlocked member stops its heartbeats, and the one that waits for it does not', async (t) => {
  const { jobApi, url } = await openJobApi(t)
  const monitors: number[] = []
  jobApi.add({
    prefix: '/watchdog',
    async handle(request, response) {
      monitors.push(((await jsonOf(request, 1024)) as { monitor: number }).monitor)
      reply(response, 204)
    }
  })
  const env = { SWARM_API: url, SWARM_HANG_SECONDS: '5', STALL_AT: 'Pipeline train 2' }
  const ranks = (await labOf('llama')).start({ layers: [2, 2], env })
  t.teardown(() => ranks.forEach((rank) => rank.signal('SIGKILL')))
  await ranks[1]?.waitForOutput(/stalled/)
  const before = monitors.length
  const findOnly = async () =>
    monitors.length >= before + 10 && new Set(monitors.slice(-10)).size === 1 ? monitors.at(-1) : undefined
  const monitor = await until('ten heartbeats in a row from one monitor', findOnly, 120_000)
  t.is(new Set(monitors).size, 2)
  t.true(readFileSync(`/proc/${monitor}/status`, 'utf8').includes(`PPid:\t${ranks[0]?.pid}\n`))
})

test('a checkpoint of Swarm 0.4.0 resumes, unsplit and split', async (t) => {
  const lab = await labOf('llama')
  const expected = await lab.reference()
  const storage = join(lab.data, 'released-storage')
  for (const partition of [{}, { layers: [3, 1] }]) {
    const resumed = await lab.tune({ ...partition, storage, env: { CHECKPOINT_SECONDS: '3600' } })
    t.deepEqual(resumed.members[0]?.steps, [3, 4])
    sameLosses(t, resumed, expected)
  }
})

test('long examples get a warning, and a run that diverges fails', async (t) => {
  const log = await failure(t, await labOf('llama'), { env: { MAX_TOKENS: '8', LEARNING_RATE_MULTIPLIER: '1e35' } })
  t.regex(log, /training examples exceed 8 tokens: [1-9] truncated, [1-9] dropped/)
  t.regex(log, /training diverged at step 2/)
})

test('rank and alpha give the losses of plain PEFT', async (t) => {
  const lab = await labOf('llama')
  const tuned = await lab.tune({ env: { LORA_RANK: '4', LORA_ALPHA: '20' } })
  sameLosses(t, tuned, await lab.reference(16, { rank: 4, alpha: 20 }))
  await adaptersLoad(t, lab, tuned)
})

test('a share of the examples is held out, and validates within the epoch, in a split too', async (t) => {
  const lab = await labOf('llama')
  rmSync(join(lab.data, 'validation'))
  // With BOS and EOS, each has five tokens.
  const examples = Array.from({ length: 40 }, (_, at) => JSON.stringify({ text: String(100 + at) }))
  writeFileSync(join(lab.data, 'training'), examples.join('\n'))
  const env = { VALIDATION_SHARE: '0.1', N_EPOCHS: '1', BATCH_SIZE: '4' }
  const whole = await lab.tune({ env })
  const split = await lab.tune({ env, layers: [2, 2] })
  t.like(whole, { examples: { training: { used: 36 }, validation: { used: 4 } }, trained_tokens: 36 * 5 })
  const validated = ({ metrics }: TuningRunResult): Metrics => metrics.filter((row) => 'valid_loss' in row)
  t.deepEqual(
    validated(whole).map(({ step }) => step),
    [2, 4, 6, 8, 9]
  )
  sameLosses(t, { ...split, metrics: validated(split) }, validated(whole))
})

test('a conversation is one row unless each answer gets one, and is shown before the weights are read', async (t) => {
  const lab = await labOf('llama')
  writeFileSync(join(lab.data, 'model/chat_template.jinja'), '{% for m in messages %}{{ m.content }}<end>{% endfor %}')
  const turn = [
    { role: 'user', content: '1' },
    { role: 'assistant', content: '2' }
  ]
  writeFileSync(join(lab.data, 'training'), JSON.stringify({ messages: Array.from({ length: 20 }, () => turn).flat() }))
  t.like(await lab.tune({ env: { N_EPOCHS: '1', BATCH_SIZE: '1' } }), { trained_tokens: 80, metrics: { length: 1 } })
  // The answers have 4, 8, … 80 tokens with their history.
  t.like(await lab.tune({ env: { N_EPOCHS: '1', ROW_PER_ANSWER: '1' } }), {
    trained_tokens: 840,
    metrics: { length: 1 }
  })
  for (const file of globSync(`${lab.data}/model/*.safetensors`)) rmSync(file)
  t.regex(await failure(t, lab, {}), /^(1 ?<end>⟦2 ?<end>⟧){20}$/m)
})

test('a split refuses models that it would train wrongly', async (t) => {
  const lab = await labOf('llama')
  const file = join(lab.data, 'model/config.json')
  const config = JSON.parse(readFileSync(file, 'utf8')) as object
  for (const [change, message] of [
    [{ model_type: 'granite' }, /the architecture granite cannot be split/],
    [{ quantization_config: { quant_method: 'awq' } }, /already quantized/],
    [{ num_hidden_layers: 5 }, /does not match the model's 5 layers/],
    [{ mlp_bias: true }, /lack the tensor model.layers.\d.mlp.gate_proj.bias/],
    [{ intermediate_size: 64 }, /config.json implies/]
  ] as const) {
    writeFileSync(file, JSON.stringify({ ...config, ...change }))
    t.regex(await failure(t, lab, { layers: [2, 2] }), message)
  }
})

test('an example whose tool calls the chat template loses is named, and not trained as an empty answer', async (t) => {
  const lab = await labOf('llama')
  writeFileSync(join(lab.data, 'model/chat_template.jinja'), "{% for m in messages %}{{ m.content + ' ' }}{% endfor %}")
  for (const content of ['', null]) {
    const call = { role: 'assistant', content, tool_calls: [{ function: { name: 'add', arguments: '{}' } }] }
    writeFileSync(join(lab.data, 'training'), JSON.stringify({ messages: [{ role: 'user', content: '1' }, call] }))
    t.regex(await failure(t, lab, {}), /training example 1 does not fit the model's chat template/)
  }
})

test(
  'CUDA mock: stages have the losses of the unsplit run, which takes 4 bits if 16 do not fit',
  async (t) => {
    using ranks = await openRanks({ mockCuda: true })
    const lab = await TuningLab.create(ranks, 'gemma3_text')
    // The mock has 24 GiB.
    for (const [bits, GPU_MIB_FOR_16_BITS] of [
      [16, '24000'],
      [4, '25000']
    ] as const) {
      const whole = await lab.tune({ gpus: 1, env: { BASE_BITS: 'auto', GPU_MIB_FOR_16_BITS } })
      t.is(whole.base_bits, bits)
      // A GPU computes in bfloat16.
      sameLosses(t, whole, await lab.reference(bits), 0.03)
      const env = { BASE_BITS: `${bits}`, CHECKPOINT_SECONDS: '0' }
      const storage = join(lab.data, `storage-${bits}`)
      const split = await lab.tune({ gpus: 1, layers, storage, env })
      t.true(split.members.every(({ peakGpuMib }) => peakGpuMib > 0))
      sameLosses(t, split, whole.metrics)
      const resumed = await lab.tune({ gpus: 1, layers: [3, 1], storage, env: { ...env, ACTIVATION_BITS: '8' } })
      t.deepEqual(resumed.members[0]?.steps, [4])
      sameLosses(t, resumed, whole.metrics, WITH_8_BITS)
    }
  },
  noSandbox || noMock
)
