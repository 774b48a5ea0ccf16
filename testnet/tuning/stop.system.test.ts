/** The fine-tuning program is stopped and resumed, and compared with uninterrupted runs. */
import { appendFileSync, cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import { unavailableReason } from '../../node/machine/privileged/_lab.ts'
import type { Rank, Ranks } from '../sync/ranks.ts'
import { type Metrics, openRanks, type TuningRunOptions, TuningLab } from './lab.ts'

const EXACT = 1e-4
const NO_CHECKPOINTS = { CHECKPOINT_SECONDS: '3600' }

const missing = await unavailableReason()
let opened: Promise<Ranks> | undefined
ava.after.always(async () => (await opened)?.[Symbol.dispose]())

function test(title: string, run: (t: ExecutionContext) => Promise<void>): void {
  if (missing) ava.serial.skip(`[${missing}] ${title}`, run)
  else ava.serial(title, run)
}

async function labOf(architecture: string, config = {}): Promise<TuningLab> {
  opened ??= openRanks()
  return await TuningLab.create(await opened, architecture, config)
}

/** Signals all members while the last one is in an endless call, and returns the output of rank 0. */
async function stopped(
  lab: TuningLab,
  call: string,
  tuning: TuningRunOptions = {},
  signal = terminateAll
): Promise<string> {
  const ranks = lab.start({ ...tuning, env: { ...NO_CHECKPOINTS, ...tuning.env, STALL_AT: call } })
  await ranks.at(-1)?.waitForOutput(/stalled/)
  await signal(ranks)
  for (const rank of ranks)
    if ((await rank.waitForExit()).code === 0) throw new Error(`it claimed success:\n${rank.log}`)
  const [first] = ranks as [Rank]
  await first.waitForOutput(/saved the adapter/)
  return join(first.dir, 'out')
}

async function terminateAll(ranks: Rank[]): Promise<void> {
  for (const rank of ranks) rank.signal('SIGTERM')
}

const markerOf = (output: string): unknown => JSON.parse(readFileSync(join(output, 'adapter/unfinished.json'), 'utf8'))
const weightsOf = (output: string): Buffer => readFileSync(join(output, 'adapter/adapter_model.safetensors'))

async function hasAdapterOf(t: ExecutionContext, lab: TuningLab, output: string, expected: Metrics, step: number) {
  t.deepEqual(markerOf(output), { step, total_steps: expected.length })
  const [loss] = await lab.validate([join(output, 'adapter')])
  t.true(Math.abs(Number(loss) - Number(expected[step - 1]?.valid_loss)) < EXACT, 'plain PEFT loads it')
}

test('a stop in an endless step returns the adapter of the step before, also while the next attempt loads', async (t) => {
  const lab = await labOf('gemma3')
  const storage = join(lab.data, 'storage')
  const output = await stopped(lab, 'Pipeline train 3', { storage })
  await hasAdapterOf(t, lab, output, await lab.reference(), 2)
  t.true(weightsOf(await stopped(lab, 'Stage __init__ 1', { storage })).equals(weightsOf(output)))

  const SWARM_OUTPUT = join(lab.data, 'restored')
  cpSync(output, SWARM_OUTPUT, { recursive: true })
  t.like(await lab.start({ storage, env: { SWARM_OUTPUT } })[0]?.result(), { steps: [3, 4] })
  t.deepEqual(readdirSync(SWARM_OUTPUT), ['adapter', 'checkpoints', 'result.json'])
  t.false(existsSync(join(SWARM_OUTPUT, 'adapter/unfinished.json')))
})

test('stops in a step, in validation and in the last write change no byte of the adapter, even with dropout', async (t) => {
  const lab = await labOf('llama', { attention_dropout: 0.2 })
  const env = { BATCH_SIZE: '4' }
  const whole = await lab.tune({ env })
  let next: Record<string, string> = env
  for (const [call, step] of Object.entries({
    'Pipeline train 5': 4,
    'Pipeline evaluate 1': 5,
    'Adapter save 1': 12
  })) {
    const output = await stopped(lab, call, { env: next })
    t.like(markerOf(output), { step })
    if (step === 12) t.true(weightsOf(output).equals(weightsOf(whole.output)))
    next = { ...env, RESUME_FROM: output }
  }
  const resumed = await lab.tune({ env: next })
  t.deepEqual(resumed.metrics, whole.metrics)
  t.true(weightsOf(resumed.output).equals(weightsOf(whole.output)))
  t.deepEqual(readdirSync(join(resumed.output, 'checkpoints')), ['6', '9'])
})

test('a split returns its last step whichever member is stopped first, and any partition resumes it', async (t) => {
  const lab = await labOf('llama')
  const expected = await lab.reference()
  const lastFirst = async (ranks: Rank[]): Promise<void> => {
    ranks.at(-1)?.signal('SIGTERM')
    await ranks.at(-1)?.waitForExit()
  }
  const first = await stopped(lab, 'Pipeline train 2', { layers: [1, 2, 1] }, lastFirst)
  await hasAdapterOf(t, lab, first, expected, 1)
  const firstFirst = async (ranks: Rank[]): Promise<void> => {
    ranks[0]?.signal('SIGTERM')
    await ranks[0]?.waitForOutput(/saved the adapter of step 1/)
    ranks[1]?.signal('SIGTERM')
  }
  const second = await stopped(lab, 'Pipeline train 2', { layers: [2, 2], env: { RESUME_FROM: first } }, firstFirst)
  await hasAdapterOf(t, lab, second, expected, 2)
  const { metrics, members } = await lab.tune({ env: { RESUME_FROM: second } })
  t.deepEqual(members[0]?.steps, [3, 4])
  for (const [at, { valid_loss }] of expected.entries())
    t.true(Math.abs(valid_loss - Number(metrics[at]?.valid_loss)) < EXACT)
})

test('a split whose member cannot save returns its last checkpoint', async (t) => {
  const lab = await labOf('llama')
  const env = { CHECKPOINT_SECONDS: '0' }
  const output = await stopped(lab, 'Pipeline evaluate 3', { layers: [2, 2], env }, async ([first, last]) => {
    first?.signal('SIGTERM')
    await first?.waitForOutput(/saved the adapter/)
    for (const rank of [first, last]) rank?.signal('SIGKILL')
  })
  await hasAdapterOf(t, lab, output, await lab.reference(), 2)
})

test('a killed training leaves the adapter of its last checkpoint, split or not', async (t) => {
  const lab = await labOf('llama')
  const expected = await lab.reference()
  for (const split of [{}, { layers: [2, 2] }]) {
    const ranks = lab.start({ ...split, env: { CHECKPOINT_SECONDS: '0', STALL_AT: 'Pipeline evaluate 3' } })
    await ranks.at(-1)?.waitForOutput(/stalled/)
    for (const rank of ranks) rank.signal('SIGKILL')
    await hasAdapterOf(t, lab, join(ranks[0]!.dir, 'out'), expected, 2)
  }
})

test('changed data and settings are refused by name, but the time in a chat template is kept', async (t) => {
  const lab = await labOf('llama')
  const template = "{{ strftime_now('%f') }}{% for m in messages %}{{ m.content }}<end>{% endfor %}"
  writeFileSync(join(lab.data, 'model/chat_template.jinja'), template)
  const example = `\n${JSON.stringify({ messages: ['user', 'assistant'].map((role) => ({ role, content: '1' })) })}`
  writeFileSync(join(lab.data, 'training'), example)
  const env = { RESUME_FROM: await stopped(lab, 'Pipeline train 4') }
  t.like(await lab.tune({ env }), { members: [{ steps: [4] }] })
  appendFileSync(join(lab.data, 'training'), example)
  await t.throwsAsync(lab.tune({ env: { ...env, SEED: '1' } }), {
    message: /have changed: training_file, tokenized_examples, seed;/
  })
})

test('a run that would outlast its time limit warns once, and one that fits does not', async (t) => {
  const lab = await labOf('llama')
  const [long] = lab.start({ env: { MAX_TIME_SECONDS: '10', N_EPOCHS: '100000000' } }) as [Rank]
  await long.waitForOutput(/warning: training will take about [\d.]+ h, but --max-time is 10 s.*\n(step.*\n){2}/)
  long.signal('SIGKILL')
  t.notRegex((await lab.tune({ env: { MAX_TIME_SECONDS: '86400' } })).log, /--max-time/)
})
