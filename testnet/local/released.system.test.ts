/**
 * A lab of real nodes is updated, one machine after the other. Nodes of the last release work with today's, and those of
 * an outdated release wait.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import { startAnvil } from '../../node/core/chain/_anvil.ts'
import { addressOf, checksummed, newKey } from '../../node/core/chain/keys.ts'
import { COMMANDS_FOLDER } from '../../node/core/installation.ts'
import { shellWord } from '../../node/core/text/shell-word.ts'
import type { JobView } from '../../node/jobs/job.ts'
import { allPids } from '../../node/machine/privileged/host/process-table.ts'
import { readText } from '../../node/machine/privileged/host/read.ts'
import { DeputyLab, SMALL_JOB } from '../deputies/_lab.ts'
import { NEEDS, test } from '../guarantees/_test.ts'
import type { TestMachine } from '../rootless/machine.ts'
import { missingCommits, type Release, unpackRelease } from './_releases.ts'

const it = missingCommits.length === 0 ? test : ava.serial.skip
const TITLE = `${NEEDS} [needs git history]`
const LAST = '0.9.0'
const OUTDATED = '0.8.0'
/** A program waits in this `sleep`, until the test ends that. */
const GATE_SECONDS = String(1_000_000 + process.pid)

class ReleasedLab extends DeputyLab {
  readonly #commands = mkdtempSync(join(tmpdir(), 'swarm-commands-'))

  static async up(t: ExecutionContext, release: Release, usesDeputy = true): Promise<ReleasedLab> {
    const lab = new ReleasedLab()
    const released = [process.execPath, await unpackRelease(t, release)]
    t.teardown(async () => {
      await lab.down()
      rmSync(lab.#commands, { recursive: true })
    })
    const script = (name: string): string => join(lab.#commands, name)
    writeFileSync(script('swarm'), `#!/bin/sh\nexec sh ${shellWord(lab.#commands)}/"$MACHINE" "$@"\n`, { mode: 0o755 })
    for (const name of ['laptop', 'host', 'gpu']) lab.#install(name, released)
    await lab.up({
      usesDeputy,
      env: (name) => ({ MACHINE: name, PATH: `${lab.#commands}:${process.env['PATH'] ?? ''}` })
    })
    await lab.laptop.write({ 'notes.txt': '' })
    return lab
  }

  /** Replaces a machine's command. Its node goes on as it is. */
  install({ place }: TestMachine): void {
    this.#install(place.name, [join(COMMANDS_FOLDER, 'swarm')])
  }

  async update(machine: TestMachine): Promise<void> {
    this.install(machine)
    await machine.ok('stop')
    await machine.start()
  }

  async job(name: string): Promise<JobView> {
    return (JSON.parse(await this.laptop.ok('job', 'show', name, '--json')) as { view: JobView }).view
  }

  async shows(machine: TestMachine, args: string[], pattern: RegExp): Promise<void> {
    let text = ''
    const fits = async (): Promise<boolean> => {
      const { stdout, stderr } = await machine.swarm(...args)
      text = stdout + stderr
      return pattern.test(text)
    }
    await this.until(`${pattern.source} in swarm ${args.join(' ')}`, fits, 90_000).catch((cause: unknown) => {
      throw new Error(text, { cause })
    })
  }

  #install(name: string, argv: string[]): void {
    writeFileSync(join(this.#commands, name), `exec ${argv.map(shellWord).join(' ')} "$@"\n`)
  }
}

function submission(name: string, script: string, ...flags: string[]): string[] {
  return ['run', '-dy', `--name=${name}`, '--wait=20m', ...SMALL_JOB, ...flags, '--', 'sh', '-c', script]
}

/** Leaves a result on the deputy, one on the provider, and a job in the queue of the paused provider. */
async function leaveWork(lab: ReleasedLab): Promise<void> {
  const { laptop } = lab
  const gpu = lab.machine('gpu')
  await laptop.ok('--on=@deputy', ...submission('on-deputy', 'echo deputy > on-deputy.txt'))
  await lab.shows(laptop, ['ps', '--all'], /on-deputy.*succeeded/)
  await laptop.ok(
    ...submission(
      'on-provider',
      `sleep ${GATE_SECONDS}; echo provider > on-provider.txt`,
      '--no-deputy',
      '--min-nodes=1'
    )
  )
  const isGate = (pid: number): boolean => readText(`/proc/${pid}/cmdline`) === `sleep\0${GATE_SECONDS}\0`
  const gate = await lab.until('the program', () => allPids().find(isGate))
  await gpu.ok('provider', 'pause', '--for=1h')
  await laptop.ok(...submission('queued', 'echo queue > queued.txt', '--no-deputy'))
  await lab.until('the queue', async () => (await lab.job('queued')).waiting)
  await lab.stop(laptop)
  process.kill(gate)
  await lab.shows(gpu, ['status', '--json'], /"leases": ?\[\]/)
}

async function checkResults(t: ExecutionContext, lab: ReleasedLab): Promise<void> {
  const { laptop } = lab
  for (const [name, answer] of [
    ['on-provider', 'provider\n'],
    ['queued', 'queue\n'],
    ['on-deputy', 'deputy\n']
  ] as const) {
    await laptop.ok('job', 'wait', name)
    await laptop.ok('job', 'result', name, '--output', name)
    t.is(readFileSync(join(laptop.place.project, name, 'gpu', `${name}.txt`), 'utf8'), answer)
  }
  t.is((await lab.job('on-provider')).attempt, 1, 'the restartable job was not repeated')
}

it(`${TITLE} a laptop of ${LAST} collects its work from updated providers`, async (t) => {
  const lab = await ReleasedLab.up(t, LAST)
  const gpu = lab.machine('gpu')
  await leaveWork(lab)
  await lab.update(gpu)
  await lab.update(lab.host)
  await gpu.ok('provider', 'resume')
  await lab.laptop.start()
  t.like(await lab.laptop.json('status'), { version: `${LAST}-dev` })
  await checkResults(t, lab)
})

it(`${TITLE} an updated laptop collects its work from providers of ${LAST}`, async (t) => {
  const lab = await ReleasedLab.up(t, LAST)
  const gpu = lab.machine('gpu')
  await leaveWork(lab)
  lab.install(lab.laptop)
  await lab.laptop.start()
  await gpu.ok('provider', 'resume')
  t.like(await gpu.json('status'), { version: `${LAST}-dev` })
  await checkResults(t, lab)
})

it(`${TITLE} workloads that ${LAST} queued finish after the update`, async (t) => {
  const lab = await ReleasedLab.up(t, LAST, false)
  const { laptop } = lab
  const gpu = lab.machine('gpu')
  const small = { ray: 'none', cpus: 0.1, memory: '700MB' }
  const study = { name: 'rates', space: { rate: { type: 'log', min: 0.1, max: 1 } }, metric: 'loss', trials: 1 }
  const steps = {
    prepare: { command: 'sh prepare.sh', data: { books: './books' } },
    count: { command: 'sh count.sh', data: { rows: 'job:prepare' } }
  }
  await laptop.write({
    'books/a.txt': 'one two\n',
    'books/b.txt': 'three four five\n',
    'prepare.sh': 'cp $SWARM_DATA/books/b.txt rows.txt',
    'count.sh': 'wc -w < $SWARM_DATA/rows/rows.txt > count.txt',
    'trial.py': 'from swarm import trial\ntrial.report(1, loss=0.25)\n',
    'study.yaml': JSON.stringify({ ...study, job: { command: 'python trial.py', ...small } }),
    'steps.yaml': JSON.stringify({ name: 'steps', ...small, steps })
  })
  await gpu.ok('provider', 'pause', '--for=1h')
  await laptop.ok('map', '-dy', '--name=words', '--cpus=0.1', '--memory=700MB', 'books/*.txt', '--', 'wc', '-w', '{}')
  await laptop.ok('tune', '-dy', 'study.yaml')
  await laptop.ok('run', '-dy', 'steps.yaml')
  await lab.update(gpu)
  await lab.update(laptop)
  await gpu.ok('provider', 'resume')

  const result = (path: string): string => readFileSync(join(laptop.place.project, 'swarm-results', path), 'utf8')
  await laptop.ok('map', 'watch', 'words')
  t.is(result('words/results.txt'), '2 books/a.txt\n3 books/b.txt\n')
  await laptop.ok('pipeline', 'watch', 'steps')
  t.is(result('steps/count/gpu/count.txt'), '3\n')
  t.regex(await laptop.ok('tune', 'watch', 'rates'), /trial 0: loss 0\.25/)
})

it(`${TITLE} work waits for an outdated laptop that is updated last, and is then whole`, async (t) => {
  const lab = await ReleasedLab.up(t, OUTDATED)
  const { laptop, host } = lab
  const gpu = lab.machine('gpu')
  await leaveWork(lab)

  lab.install(gpu)
  const refused = await gpu.swarm('provider', 'resume')
  t.regex(refused.stderr, /the running node is Swarm 0\.8\.0-dev, and this command needs .*swarm update/s)
  t.like(await gpu.json('status'), { version: '0.8.0-dev', provider: { closed: { by: 'pause' } } })
  await gpu.ok('status')
  await gpu.write({ passphrase: 'correct horse battery staple' })
  await gpu.ok('backup', 'before.age', '--passphrase-file', 'passphrase')
  await gpu.ok('drain')
  await lab.update(gpu)
  await lab.update(host)
  await gpu.ok('provider', 'resume')

  await laptop.start()
  await lab.shows(laptop, ['job', 'show', 'queued', '--json'], /0\.8\.0-dev on your machine, so run `swarm update`/)
  t.not((await lab.job('queued')).phase, 'ended')
  await laptop.ok('job', 'wait', 'on-provider')
  await lab.shows(laptop, ['job', 'result', 'on-deputy'], /keeps your results until you run `swarm update`/)

  await lab.update(laptop)
  await checkResults(t, lab)
})

it(`${TITLE} work waits for outdated providers that are updated last, and is then whole`, async (t) => {
  const lab = await ReleasedLab.up(t, OUTDATED)
  const { laptop, host } = lab
  const gpu = lab.machine('gpu')
  await leaveWork(lab)
  lab.install(laptop)
  await laptop.start()
  await gpu.ok('provider', 'resume')

  for (const name of ['queued', 'on-provider'])
    await lab.shows(laptop, ['job', 'show', name], /needs `swarm update`: 0\.8\.0-dev on gpu/)
  await lab.shows(laptop, ['machines'], /gpu .*outdated: needs swarm update/)
  await lab.shows(laptop, ['job', 'result', 'on-deputy'], /runs Swarm 0\.8\.0-dev.*`swarm update`/)
  const { code, stderr } = await laptop.swarm('run', ...SMALL_JOB, '--', 'true')
  t.not(code, 0)
  t.regex(stderr, /outdated: .*`swarm update`.*0\.8\.0-dev on gpu/)

  await lab.update(gpu)
  await lab.update(host)
  await checkResults(t, lab)
})

for (const order of [
  ['gpu', 'laptop'],
  ['laptop', 'gpu']
]) {
  it(`${TITLE} a payment channel goes on if ${order[0]} is updated first`, async (t) => {
    const anvil = await startAnvil()
    t.teardown(anvil.close)
    const lab = await ReleasedLab.up(t, LAST, false)
    const { laptop } = lab
    const gpu = lab.machine('gpu')
    const payout = checksummed(addressOf(newKey()))
    for (const machine of [laptop, gpu]) {
      const setup = ['wallet', 'setup', '--chain', 'local', '--rpc', anvil.url, '--payout', payout, '--json']
      await anvil.fund((JSON.parse(await machine.ok(...setup)) as { address: string }).address, 10_000_000)
    }
    await gpu.ok('provider', 'set', '--price', '0.40TEST', '--charge-friends', 'on')
    await laptop.ok('limit', '5TEST')
    const paidMs = async (jobs: number): Promise<number[]> => {
      await laptop.ok('run', '-y', '--wait=5m', ...SMALL_JOB, '--', 'sleep', '1')
      return await lab.until('the receipts', async () => {
        const { receipts } = await gpu.json<{ receipts: Array<{ signed: string; unitMs: number }> }>('receipts')
        const signed = receipts.filter((receipt) => receipt.signed === 'both')
        return signed.length === jobs ? signed.map(({ unitMs }) => unitMs) : undefined
      })
    }
    await paidMs(1)
    for (const name of order) await lab.update(lab.machine(name))
    const amounts = (await paidMs(2)).map((unitMs) => Math.floor((400_000 * unitMs) / 3_600_000))
    await gpu.ok('wallet', 'claim')
    t.is(await anvil.tokensOf(payout), amounts[0]! + amounts[1]!)
  })
}
