import { createHash } from 'node:crypto'
import { mkdirSync, mkdtempSync, realpathSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { UsageError } from '../../command/errors.ts'
import type { FinetuneFlags } from '../../engines/training/flags.ts'
import { readTraining } from '../../engines/training/request.ts'
import { exportArguments } from './export-later.ts'
import { buildResumeCommand } from './resume.ts'
import { Scratch } from '../../engines/training/scratch.ts'

const EXAMPLES = '{"prompt":"2+2=","completion":"4"}\n'.repeat(2)
const COMMIT = 'c0'.repeat(20)
const SETTINGS = {
  job: 'j-1',
  commit: COMMIT,
  training_file: createHash('sha256').update(EXAMPLES).digest('hex'),
  validation_file: null,
  epochs: 25,
  batch_size: 8,
  learning_rate_multiplier: 3e-4 / 2e-4,
  max_tokens: null,
  seed: 7,
  row_per_answer: false,
  rank: 16,
  alpha: 32,
  validation_share: null,
  base_bits: 4,
  activation_bits: '8'
}

const KEPT = { only: 'friends', forget: true, maxPrice: '2', memory: '40GB' }

function stoppedJob(t: ExecutionContext, settings: object = {}) {
  const dir = realpathSync(mkdtempSync(join(tmpdir(), 'swarm-resume-')))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const file = join(dir, 'examples.jsonl')
  const checkpoint = join(dir, 'resume/checkpoint.pt')
  mkdirSync(join(dir, 'resume'))
  writeFileSync(file, EXAMPLES)
  writeFileSync(checkpoint, '')
  writeFileSync(join(dir, 'resume/settings.json'), JSON.stringify({ ...SETTINGS, ...settings }))
  const flags = { data: ['model=hf:a/b', `training=${file}`], ...KEPT, gpus: '1', maxTime: '1h' }
  const earlier = { job: 'j-1', flags, command: [], variables: ['SEED', 'BASE_DATA'], archive: '' }
  const warnings: string[] = []
  const resume = (typed: FinetuneFlags = {}, args: string[] = []) =>
    buildResumeCommand(earlier, dir, { flags: typed, args, env: {} }, (text) => warnings.push(text))
  const read = async (typed: FinetuneFlags = {}, typedArgs: string[] = []) => {
    const { args, flags, checkExamples } = resume(typed, typedArgs)
    const training = await readTraining(args[0] ?? '', args[1] ?? '', flags, {
      scratch: new Scratch(join(dir, 'cache'))
    })
    await checkExamples(training.sets)
    return training
  }
  return { file, checkpoint, earlier, resume, read, warnings }
}

test("a resumed job keeps the model's commit, the training and the audience, and takes a new time limit", async (t) => {
  const { file, checkpoint, read } = stoppedJob(t)
  const { flags, variables } = await read({ maxTime: '2h' })
  t.like(flags, { ...KEPT, maxTime: '2h' })
  t.deepEqual(flags.data, [`model=hf:a/b@${COMMIT}`, `training=${file}`, `resume=${checkpoint}`])
  t.like(variables, { N_EPOCHS: '25', SEED: '7', BASE_BITS: '4', ACTIVATION_BITS: '8', MAX_TOKENS: undefined })
  t.is(Number(variables['LEARNING_RATE_MULTIPLIER']), SETTINGS.learning_rate_multiplier)
})

test('each change is refused by name, but the same values and a moved file are none', async (t) => {
  const { file, resume, read } = stoppedJob(t)
  t.throws(() => resume({ learningRate: '1e-3', maxTokens: '64', validation: file }, ['hf:a/c']), {
    message: /model was hf:a\/b@.*--validation was not set; --learning-rate was 0.0003; --max-tokens was not set$/
  })
  renameSync(file, `${file}.moved`)
  await t.notThrowsAsync(read({ learningRate: '3e-4', baseBits: 'auto' }, ['hf:a/b', `${file}.moved`]))
  writeFileSync(file, EXAMPLES.replace('4', '5'))
  await t.throwsAsync(read(), { message: /examples.jsonl differs from its training examples$/ })
})

test('converted examples are converted again with the same columns, and compared', async (t) => {
  const { file, earlier, read } = stoppedJob(t)
  Object.assign(earlier.flags, { columns: 'prompt=q,completion=a' })
  writeFileSync(file, '[{"q": "2+2=", "a": "4"}, {"q": "2+2=", "a": "4"}]')
  await t.notThrowsAsync(read())
  await t.throwsAsync(read({ columns: 'prompt=a,completion=q' }), { message: /differs from its training examples$/ })
})

test('--row-per-answer is recovered, and cannot be added', async (t) => {
  t.like((await stoppedJob(t, { row_per_answer: true }).read({})).variables, { ROW_PER_ANSWER: '1' })
  t.throws(() => stoppedJob(t).resume({ rowPerAnswer: true }), { message: /--row-per-answer was not set$/ })
})

test('rank, alpha and the validation share are recovered and cannot change, but the exports can', async (t) => {
  const { earlier, resume, read } = stoppedJob(t, { rank: 8, alpha: 12.5, validation_share: 0.07 })
  Object.assign(earlier.flags, { export: ['gguf'] })
  const variablesOf = async (typed: FinetuneFlags) => (await read(typed)).variables
  t.like(await variablesOf({}), { LORA_RANK: '8', LORA_ALPHA: '12.5', VALIDATION_SHARE: '0.07', EXPORT: 'gguf' })
  t.like(await variablesOf({ validation: '7.0%', export: ['merged'] }), { EXPORT: 'merged' })
  t.throws(() => resume({ rank: '16', alpha: '16', validation: '5%' }), {
    message: /--validation was 7%; --rank was 8; --alpha was 12.5$/
  })
  t.throws(() => stoppedJob(t).resume({ rank: '8', validation: '5%' }), {
    message: /--validation was not set; --rank was 16$/
  })
})

test("another job's checkpoint at the same path is refused", (t) => {
  t.throws(stoppedJob(t, { job: 'j-2' }).resume, { message: /j-1 has no checkpoint/ })
})

test('a resumed job without a result points to the job that it continued', (t) => {
  const { earlier, checkpoint } = stoppedJob(t)
  earlier.flags.data.push(`resume=${checkpoint}`)
  const error = t.throws(() => buildResumeCommand(earlier, undefined, { flags: {}, args: [], env: {} }), {
    instanceOf: UsageError
  })
  t.regex(error.hint, /resume the job that it continued/)
})

test('learning rates from a logarithmic sweep reach the program unchanged', (t) => {
  for (let tenths = 10; tenths <= 70; tenths++) {
    const rate = 10 ** (-tenths / 10)
    const { resume } = stoppedJob(t, { learning_rate_multiplier: rate / 2e-4 })
    t.is(Number(resume({ learningRate: String(rate) }).flags.learningRate) / 2e-4, rate / 2e-4)
  }
})

test('--memory is kept for another GPU, and estimated again for CPUs or a new GGUF export', (t) => {
  const { resume } = stoppedJob(t)
  t.is(resume({ gpus: '24GB..' }).flags.memory, KEPT.memory)
  t.is(resume({ gpus: '0' }).flags.memory, undefined)
  t.is(resume({ export: ['gguf'] }).flags.memory, undefined)
})

test('a model whose commit is unknown gets a warning', (t) => {
  for (const commit of [COMMIT, null]) {
    const { resume, warnings } = stoppedJob(t, { commit })
    resume()
    t.is(warnings.length, commit === null ? 1 : 0)
  }
})

test('a linked checkpoint is refused', (t) => {
  const { file, checkpoint, resume } = stoppedJob(t)
  rmSync(checkpoint)
  symlinkSync(file, checkpoint)
  t.throws(resume, { message: /has no checkpoint/ })
})

test('--chat is recovered, and cannot be added', (t) => {
  const { earlier, resume } = stoppedJob(t)
  t.throws(() => resume({ chat: true }), { message: /--chat was not set$/ })
  Object.assign(earlier.flags, { chat: true })
  t.true(resume().flags.chat)
})

test('a finished job is exported with the commit that it trained, and takes no training flags', (t) => {
  const { earlier, file } = stoppedJob(t)
  const view = { data: [{ name: 'model', path: `hf:a/b@${COMMIT}`, sizeBytes: 1, members: [] }] }
  t.deepEqual(exportArguments(earlier, view, { flags: {}, args: [] }), [`hf:a/b@${COMMIT}`, file])
  t.throws(() => exportArguments(earlier, view, { flags: { epochs: '9', chat: true }, args: ['hf:a/c'] }), {
    message: /cannot take --epochs, --chat, another model$/
  })
  Object.assign(earlier.flags, { chat: false })
  t.throws(() => exportArguments(earlier, view, { flags: {}, args: ['hf:a/b', 'more.jsonl'] }), {
    message: /cannot take other examples$/
  })
})
