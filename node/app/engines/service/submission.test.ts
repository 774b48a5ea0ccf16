import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { readService, refuseMistyped } from './submission.ts'

const read = (flags: Parameters<typeof readService>[0]) => readService(flags, ['vllm', 'serve'], {})

test('a range of replicas follows demand, and a single number stays what it is', (t) => {
  t.is(read({}).replicas, 1)
  t.is(read({ replicas: '3' }).replicas, 3)
  t.like(read({ replicas: '0..4', idle: '5m', targetRequests: '2', budget: '1.5' }), {
    replicas: { min: 0, max: 4 },
    idleMs: 300_000,
    targetRequests: 2,
    budgetMicroPerHour: 1_500_000
  })
})

test('a number of replicas that makes no sense is not accepted, and the message says what is', (t) => {
  for (const replicas of ['0', '0..0', '4..2', '..4', '2..', '1-4', '1..1001', 'many'])
    t.throws(() => read({ replicas }), { message: /--replicas: '.*' is not accepted; use .*1\.\.8/ }, replicas)
  t.like(read({ replicas: '0..4', warm: 'mon-fri 8-24' }), { warm: 'mon-fri 8-24' })
  t.throws(() => read({ replicas: '0..4', warm: 'weekdays' }), { message: /--warm/ })
  t.throws(() => read({ warm: 'auto' }), { message: /--warm requires autoscaling/ })
  t.throws(() => read({ replicas: '2', idle: '5m' }), { message: /--idle requires autoscaling/ })
  t.throws(() => read({ budget: '0' }), { message: /--budget: '0' is not accepted/ })
})

test('a service file has the same fields, and flags replace them', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-service-file-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const file = join(dir, 'service.yaml')
  writeFileSync(file, 'name: chat\njob: {command: vllm serve}\nreplicas: {min: 1, max: 8}\nidle: 20m\nbudget: 4\n')
  t.like(readService({}, [file], {}), {
    replicas: { min: 1, max: 8 },
    idleMs: 1_200_000,
    budgetMicroPerHour: 4_000_000
  })
  t.like(readService({ replicas: '0..2' }, [file], {}), { replicas: { min: 0, max: 2 } })
})

test('a service file with `by`, or with a range that makes no sense, is refused', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-service-file-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const file = join(dir, 'service.yaml')
  const readWith = (text: string) => {
    writeFileSync(file, `name: chat\n${text}\n`)
    return readService({}, [file], {})
  }
  t.is(readWith('job: {command: vllm serve}\nreplicas: 2').replicas, 2)
  t.throws(() => readWith('job: {command: vllm serve}\nreplicas: {min: 4, max: 2}'), {
    message: /service\.yaml:3.*replicas: '4\.\.2' is not accepted/
  })
  t.throws(() => readWith('job: {command: vllm serve, by: 3h}'), { message: /service\.yaml:2.*\bby\b/ })
})

test('an engine whose adapters are trained has to take them, and the message says what it lacks', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-tuned-service-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const file = join(dir, 'service.yaml')
  const readWith = (command: string) => {
    const job = `{command: '${command} /data/model', data: {model: hf:a/b}}`
    writeFileSync(file, `name: chat\njob: ${job}\nfineTuning: {}\n`)
    return readService({}, [file], {})
  }
  const sglang = 'python -m sglang.launch_server --model-path'
  t.throws(() => readWith('vllm serve'), { message: /vllm loads adapters only with --enable-lora$/ })
  t.throws(() => readWith(sglang), {
    message: /sglang loads adapters only with --enable-lora --max-lora-rank 16 --lora-target-modules all$/
  })
  t.throws(() => readWith(`${sglang} x --enable-lora --max-lora-rank 64`), {
    message: /only with --lora-target-modules/
  })
  t.notThrows(() => readWith('vllm serve --enable-lora'))
})

test('a mistyped subcommand or the name of a service is not taken for a program', (t) => {
  for (const args of [['lst'], ['chat'], ['sclae', 'chat', '3']])
    t.throws(() => refuseMistyped(args, false), { message: `'${args[0]}' is not a subcommand of swarm serve` })
  t.notThrows(() => refuseMistyped(['lst'], true))
  for (const args of [['python', 'main.py'], ['./engine'], ['hf:a/b'], ['service.yaml'], []])
    t.notThrows(() => refuseMistyped(args, false), args.join(' '))
})

test('a port that no program of a job can open is refused before anything starts', (t) => {
  t.throws(() => read({ port: '80' }), { message: /--port: '80' is not accepted; use a whole number from 1024/ })
  t.is(read({ port: '1024' }).port, 1024)
})

test('a service whose program has a name that no address can have gets another one, and a given name is refused', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-service-name-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  writeFileSync(join(dir, 'модель.py'), '')
  const named = (flags: object) => readService({ workingDir: dir, ...flags }, ['python', 'модель.py'], {}).name
  t.is(named({}), 'job')
  t.throws(() => named({ name: 'модель' }), { message: /^--name: 'модель' is not accepted; use 1 to 32 Latin letters/ })
})

test('a budget and a price limit have one unit', (t) => {
  t.like(read({ budget: '2usd', maxPrice: '0.29 USD' }), {
    budgetMicroPerHour: 2_000_000,
    job: { needs: { limitUnit: 'USD', maxPriceMicroPerGpuHour: 290_000 } }
  })
  t.is(read({ budget: '2EUR' }).job.needs.limitUnit, 'EUR')
  t.is(read({ maxPrice: '0' }).job.needs.limitUnit, 'credits')
  t.throws(() => read({ budget: '2', maxPrice: '1USD' }), { message: /in credits, but the price limit is in USD/ })
  t.throws(() => read({ budget: '2USD', maxPrice: '1' }), { message: /in USD, but the price limit is in credits/ })
  for (const maxPrice of ['0USD', '1XYZ', '$1', '-1USD', '0.0000001USD', '1,5EUR'])
    t.throws(() => read({ maxPrice }), { message: /is not accepted/ }, maxPrice)
})

test('the advised range is the smallest in which the flag has an effect', (t) => {
  t.like(
    t.throws(() => read({ warm: 'auto' })),
    { hint: 'specify a range: --replicas 0..1' }
  )
  t.like(
    t.throws(() => read({ warm: 'auto', replicas: '3' })),
    { hint: 'specify a range: --replicas 0..3' }
  )
  t.like(
    t.throws(() => read({ idle: '5m' })),
    { hint: 'specify a range: --replicas 1..2' }
  )
})
