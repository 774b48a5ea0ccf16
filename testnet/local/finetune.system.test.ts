/** `swarm finetune` through real nodes whose fake GPUs have unequal memory. CPUs compute. */
import type { ChildProcess } from 'node:child_process'
import { cpSync, readFileSync, renameSync, writeFileSync, globSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { DOWNLOAD_MS } from '../../node/lease/environment/_downloads.ts'
import type { Ranks } from '../sync/ranks.ts'
import { type Metrics, openRanks, TuningLab } from '../tuning/lab.ts'
import { HUB_ENV, startHubs } from './_hubs.ts'
import type { Running } from './_running.ts'
import { startServers } from './_servers.ts'
import { NEEDS, PATIENT_FLAGS, Stage, test as it } from './_stage.ts'
import { until } from './process.ts'

const GPUS_GB = [24, 16, 12, 8]
const STEPS = 12
/**
 * The CLI sizes a job by what its hub says. These hubs widen the tiny model, which the nodes get from theirs.
 * In 16 bits, the GPUs hold 10, 6, 4 and 2 of the 16 layers of `wide`.
 */
const WIDE = { hidden_size: 8192, intermediate_size: 42_500 }
const HUBS = {
  wide: { port: '8098', config: WIDE },
  untested: { port: '8099', config: { ...WIDE, model_type: 'falcon' } },
  medium: { port: '8100', config: { ...WIDE, intermediate_size: 20_000 } }
}
const OTHER_ARCHITECTURES = ['qwen3', 'gemma3_text']

let ranks: Ranks | undefined
let lab: TuningLab
let stage: Stage
const hubs: ChildProcess[] = []
test.before(async (t) => {
  if (NEEDS.includes(':')) return
  t.timeout(DOWNLOAD_MS)
  ranks = await openRanks()
  lab = await TuningLab.create(ranks, 'llama', { num_hidden_layers: 16 })
  const env = (index: number, role: string): Record<string, string> =>
    role === 'provider' ? { ...HUB_ENV, SWARM_CLAIM_GPUS: `Fake:${GPUS_GB[index]}GB` } : HUB_ENV
  stage = await Stage.up({ providers: GPUS_GB.length, requesters: 1, seed: 73, memoryMib: 4000, env })
  const { requester } = stage
  const models = [join(lab.data, 'model')]
  for (const architecture of OTHER_ARCHITECTURES) {
    const layer_types = Array.from({ length: 16 }, (_, at) => (at % 2 === 0 ? 'sliding_attention' : 'full_attention'))
    const { data } = await TuningLab.create(ranks, architecture, { num_hidden_layers: 16, layer_types })
    renameSync(join(data, 'model'), join(data, architecture))
    models.push(join(data, architecture))
  }
  hubs.push(...(await startHubs(stage.testnet, ...models)))
  for (const { port, config } of Object.values(HUBS)) {
    const widened = models.map((model) => {
      const file = join(stage.dir, port, basename(model), 'config.json')
      cpSync(model, dirname(file), { recursive: true })
      writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), ...config }))
      return dirname(file)
    })
    hubs.push(...(await startServers({ nodes: [requester] }, '_hub-main.ts', port, ...widened)))
  }
  for (const provider of stage.providers) {
    const { stdout } = await stage.swarm(provider, 'invite', 'laptop')
    t.is((await stage.swarm(requester, 'join', /swarm-friend-\w+/.exec(stdout)?.[0] ?? '')).code, 0)
  }
})
test.after.always(async () => {
  for (const hub of hubs) hub.kill()
  await (stage as Stage | undefined)?.down()
  ranks?.[Symbol.dispose]()
})

function finetune(hub: { port: string; model?: string; file?: string }, ...flags: string[]): Running {
  const training = [
    hub.file ?? 'training',
    '--validation',
    'validation',
    '--epochs',
    String(STEPS / 2),
    '--batch-size',
    '5'
  ]
  const needs = ['--gpus', '1', '--accept-claimed', '--memory', '1500MB', '--only', 'friends', ...PATIENT_FLAGS]
  const args = ['finetune', `hf:owner/${hub.model ?? 'model'}`, ...training, ...needs, ...flags]
  return stage.start(stage.requester, args, lab.data, { SWARM_MODEL_HUB: `http://127.0.0.1:${hub.port}` })
}

async function resultOf(t: ExecutionContext, running: Running) {
  const { code, stderr } = await running.ended
  t.is(code, 0, stderr)
  t.regex(stderr, /--adapter \S+ --gpus 1 --only friends$/m)
  const adapter = join(lab.data, /swarm serve hf:owner\/\S+ --adapter (\S+)/.exec(stderr)?.[1] ?? '')
  const result = JSON.parse(readFileSync(join(adapter, '../result.json'), 'utf8'))
  return { adapter, ...(result as { metrics: Metrics; base_bits: number; layers?: number[] }) }
}

function largestDifference(expected: Metrics, actual: Metrics): number {
  return Math.max(...expected.map(({ train_loss }, at) => Math.abs(train_loss - Number(actual[at]?.train_loss))))
}

it(`${NEEDS} an untested architecture that fits no GPU is refused, and 4 bits avoid a split`, async (t) => {
  t.timeout(DOWNLOAD_MS)
  const refused = await finetune(HUBS.untested, '--base-bits', '16', '--detach').ended
  t.is(refused.code, 121, refused.stderr)
  t.regex(refused.stderr, /untested for the architecture falcon/)
  const planned = await finetune(HUBS.untested, '--dry-run', '--json').ended
  t.is(planned.code, 0, planned.stderr)
  t.is(
    JSON.parse(planned.stdout).plan.filter(({ role }: { role: string }) => role === 'member').length,
    1,
    planned.stdout
  )
  t.false(stage.providers.flatMap((node) => stage.history(node)).some(({ event }) => event === 'hold:granted'))
})

for (const model of OTHER_ARCHITECTURES)
  it(`${NEEDS} ${model}: a split has the losses of the unsplit run, and nearly so with 8-bit activations`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    const unsplit = await resultOf(t, finetune({ ...HUBS.medium, model }))
    t.like(unsplit, { base_bits: 16, layers: undefined })
    t.is(unsplit.metrics.length, STEPS)
    for (const [bits, tolerance] of Object.entries({ full: 1e-4, 8: 0.02 })) {
      const split = await resultOf(t, finetune({ ...HUBS.wide, model }, '--base-bits', '16', '--activation-bits', bits))
      const worst = largestDifference(unsplit.metrics, split.metrics)
      t.log(`--activation-bits ${bits}: the losses differ by at most ${worst}`)
      t.true(Number(split.layers?.length) > 1)
      t.true(worst < tolerance)
    }
  })

it(`${NEEDS} a finished training is exported later as it would have been at once`, async (t) => {
  t.timeout(DOWNLOAD_MS)
  const { adapter } = await resultOf(t, finetune(HUBS.medium, '--epochs', '1', '--export', 'merged'))
  const args = ['finetune', '--resume', 'finetune', '--export', 'merged']
  const hub = { SWARM_MODEL_HUB: `http://127.0.0.1:${HUBS.medium.port}` }
  const { code, stdout, stderr } = await stage.start(stage.requester, args, lab.data, hub).ended
  t.is(code, 0, stderr)
  t.notRegex(stdout, /step 1\//)
  const weights = (folder: string): Buffer =>
    Buffer.concat(
      globSync(join(folder, '*.safetensors'))
        .toSorted()
        .map((file) => readFileSync(file))
    )
  const later = join(lab.data, /load it with transformers: (\S+)/.exec(stderr)?.[1] ?? '')
  t.true(weights(later).length > 0)
  t.true(weights(later).equals(weights(join(adapter, '../merged'))))

  const swarm = async (...words: string[]) => await stage.start(stage.requester, words, lab.data, hub).ended
  const stopped = (await swarm(...args, '--detach')).stdout.trim()
  await swarm('cancel', stopped)
  await swarm('job', 'wait', stopped)
  const advice = (await swarm('finetune', '--resume', stopped)).stderr
  t.regex(advice, new RegExp(`export again: swarm finetune --resume (?!${stopped})j-`))
})

it(`${NEEDS} a cancelled split returns its adapter, and resumes to the losses of an uninterrupted run`, async (t) => {
  t.timeout(DOWNLOAD_MS)
  const { requester } = stage
  const flags = ['--base-bits', '16', '--activation-bits', 'full', '--epochs', '40', '--json']
  // A JSON array is converted, and `--resume` must convert it to the same examples again.
  const lines = readFileSync(join(lab.data, 'training'), 'utf8').split('\n')
  writeFileSync(join(lab.data, 'array.json'), `[${lines.join()}, {"prompt": "a", "completion": null}]`)
  const running = finetune({ ...HUBS.wide, file: 'array.json' }, ...flags)
  let hasEnded = false
  void running.ended.then(() => (hasEnded = true))
  await until('the first step', async () => hasEnded || running.stderr.includes('step 1/') || undefined, DOWNLOAD_MS)
  await stage.swarm(requester, 'cancel', 'finetune')
  const { stdout, stderr } = await running.ended
  const { job, unfinished } = JSON.parse(stdout)
  t.like(unfinished, { totalSteps: 80 }, stderr)
  t.true(stderr.includes(`swarm finetune --resume ${job}`))

  const hub = { SWARM_MODEL_HUB: `http://127.0.0.1:${HUBS.wide.port}` }
  const resuming = stage.start(requester, ['finetune', '--resume', job], lab.data, hub)
  const resumed = await resultOf(t, resuming)
  t.true(resuming.stdout.includes(`after step ${unfinished.step} of 80`), resuming.stdout)
  t.is(resumed.layers?.length, 2)
  t.regex(resuming.stderr, /^training examples: 10 used, 0 truncated, 0 dropped$/m)
  t.regex(resuming.stderr, /^training examples: 1 more skipped before the job$/m)
  const whole = await lab.tune({ env: { N_EPOCHS: '40', BATCH_SIZE: '5', LEARNING_RATE_MULTIPLIER: '1' } })
  t.true(largestDifference(whole.metrics, resumed.metrics) < 1e-4)
})

for (const [kind, hub] of Object.entries({ whole: HUBS.medium, split: HUBS.wide }))
  it(`${NEEDS} a ${kind} training whose lead is gone returns the adapter of its last checkpoint`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    const { requester, providers, testnet } = stage
    const flags = ['--base-bits', '16', '--epochs', '50', '--batch-size', '1', '--restarts', '0', '--json']
    const running = finetune(hub, ...flags, '--env', 'CHECKPOINT_SECONDS=6')
    let hasEnded = false
    void running.ended.then(() => (hasEnded = true))
    const jobOf = (): string => /j-\w{16}/.exec(running.stderr)?.[0] ?? ''
    // Six files, their index and its folder. The next copy has the index that lists them all.
    const isCopied = (): boolean =>
      stage
        .history(requester)
        .filter(
          (line) =>
            line.job === jobOf() &&
            line.event === 'storage:copied' &&
            line['room'] === 'saved' &&
            Number(line['files']) >= 8
        ).length > 1
    await until('the backup', async () => hasEnded || isCopied() || undefined, DOWNLOAD_MS)
    const { members } = await stage.view(requester, jobOf())
    const lead = providers.find(({ name }) => name === members[0]?.name)!
    await testnet.kill(lead)
    // One lead comes back with the files on its disk, and the other stays away.
    if (kind === 'whole') await testnet.start(lead)
    const { code, stdout, stderr } = await running.ended
    if (kind === 'split') await testnet.start(lead)
    t.is(code, 123, stderr)
    t.regex(stderr, kind === 'whole' ? /the last writes: they may be\s+missing/ : /last backup/)
    const [loss] = await lab.validate([JSON.parse(stdout).unfinished.adapter])
    t.true(Number(loss) > 0, 'plain PEFT loads it')
    const env = { SWARM_MODEL_HUB: `http://127.0.0.1:${hub.port}` }
    const resumed = await stage.start(
      requester,
      ['finetune', '--resume', jobOf(), '--dry-run', '--env', 'CHECKPOINT_SECONDS=6'],
      lab.data,
      env
    ).ended
    t.is(resumed.code, 0, resumed.stderr)
  })

it(`${NEEDS} a split has the losses of the unsplit run, also with another partition after a loss`, async (t) => {
  t.timeout(DOWNLOAD_MS)
  const { requester, providers, testnet } = stage
  const unsplit = await resultOf(t, finetune(HUBS.medium))
  t.like(unsplit, { base_bits: 16, layers: undefined })
  t.true(unsplit.adapter.includes(providers[0]?.name ?? '?'), 'only the largest GPU fits 16 bits')
  t.regex((await stage.swarm(requester, 'job', 'again', 'finetune')).stderr, /repeat its `swarm finetune` command/)

  const exact = ['--base-bits', '16', '--activation-bits', 'full']
  const running = finetune(HUBS.wide, ...exact, '--env', 'CHECKPOINT_SECONDS=0')
  let hasEnded = false
  void running.ended.then(() => (hasEnded = true))
  await until('the third step', async () => hasEnded || running.stdout.includes('step 3/') || undefined, DOWNLOAD_MS)
  const { members } = await stage.view(requester, /j-\w{16}/.exec(running.stderr)?.[0] ?? '')
  t.is(members.length, 2, running.stderr)
  await testnet.kill(testnet.node(1))
  const split = await resultOf(t, running)

  t.regex(running.stdout, /after step \d+ of/)
  t.is(split.layers?.length, 3)
  t.is(split.metrics.length, STEPS)
  const worst = largestDifference(unsplit.metrics, split.metrics)
  t.log(`the losses differ by at most ${worst}; the last partition is ${split.layers?.join()}`)
  t.true(worst < 1e-4)
  const [loaded] = await lab.validate([split.adapter])
  t.true(Math.abs(Number(loaded) - Number(unsplit.metrics.at(-1)?.valid_loss)) < 1e-4, 'plain PEFT loads the adapter')
  await stage.checkHistory(t, false)
})
