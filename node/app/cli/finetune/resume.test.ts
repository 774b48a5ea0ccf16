import { createHash } from 'node:crypto'
import { mkdirSync, mkdtempSync, realpathSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { FinetuneFlags } from './flags.ts'
import { readTraining } from './request.ts'
import { continuation } from './resume.ts'

const EXAMPLES = '{"prompt": "2+2=", "completion": "4"}'
const COMMIT = 'c0'.repeat(20)
const SETTINGS = {
  commit: COMMIT,
  training_file: createHash('sha256').update(EXAMPLES).digest('hex'),
  validation_file: null,
  epochs: 25,
  batch_size: 8,
  learning_rate_multiplier: 3e-4 / 2e-4,
  max_tokens: null,
  seed: 7,
  base_bits: 4,
  activation_bits: '8'
}

function stoppedJob(t: ExecutionContext) {
  const dir = realpathSync(mkdtempSync(join(tmpdir(), 'swarm-resume-')))
  t.teardown(() => rmSync(dir, { recursive: true }))
  const file = join(dir, 'examples.jsonl')
  const checkpoint = join(dir, 'resume/checkpoint.pt')
  mkdirSync(join(dir, 'resume'))
  writeFileSync(file, EXAMPLES)
  writeFileSync(checkpoint, '')
  writeFileSync(join(dir, 'resume/settings.json'), JSON.stringify(SETTINGS))
  const flags = { data: ['model=hf:a/b', `training=${file}`], only: 'friends', maxTime: '1h' }
  const earlier = { job: 'j-1', flags, command: [], variables: ['SEED', 'BASE_DATA'], archive: '' }
  const resume = (typed: FinetuneFlags = {}, args: string[] = []) =>
    continuation(earlier, dir, { flags: typed, args, env: {} })
  return { file, checkpoint, earlier, resume }
}

test("a resumed job keeps the model's commit, the training and the audience, and takes a new time limit", async (t) => {
  const { file, checkpoint, resume } = stoppedJob(t)
  const { args, flags: typed } = resume({ maxTime: '2h' })
  const { flags, variables } = await readTraining(args[0] ?? '', args[1] ?? '', typed)
  t.like(flags, { only: 'friends', maxTime: '2h' })
  t.deepEqual(flags.data, [`model=hf:a/b@${COMMIT}`, `training=${file}`, `resume=${checkpoint}`])
  t.like(variables, { N_EPOCHS: '25', SEED: '7', BASE_BITS: '4', ACTIVATION_BITS: '8', MAX_TOKENS: undefined })
  t.is(Number(variables['LEARNING_RATE_MULTIPLIER']), SETTINGS.learning_rate_multiplier)
})

test('each change is refused by name, but the same values and a moved file are none', (t) => {
  const { file, resume } = stoppedJob(t)
  t.throws(() => resume({ learningRate: '1e-3', maxTokens: '64', validation: file }, ['hf:a/c']), {
    message: /model was hf:a\/b@.*validation examples; --learning-rate was 0.0003; --max-tokens was not set$/
  })
  renameSync(file, `${file}.moved`)
  t.notThrows(() => resume({ learningRate: '3e-4', baseBits: 'auto' }, ['hf:a/b', `${file}.moved`]))
  writeFileSync(file, EXAMPLES.replace('4', '5'))
  t.throws(resume, { message: /examples.jsonl differs from its training examples$/ })
})

test('a job without a result resumes only from a checkpoint that it was given', (t) => {
  const { earlier, checkpoint } = stoppedJob(t)
  const resume = () => continuation(earlier, undefined, { flags: {}, args: [], env: {} })
  t.throws(resume, { message: /has no checkpoint/ })
  earlier.flags.data.push(`resume=${checkpoint}`)
  t.deepEqual(resume().flags.data, [`resume=${checkpoint}`])
})

test('lost variables and a linked checkpoint are refused', (t) => {
  const { earlier, file, checkpoint, resume } = stoppedJob(t)
  earlier.variables.push('TOKEN')
  t.throws(resume, { message: /not stored: TOKEN$/ })
  rmSync(checkpoint)
  symlinkSync(file, checkpoint)
  t.throws(resume, { message: /has no checkpoint/ })
})
