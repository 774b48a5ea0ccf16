/** A hosted deputy is the same person as its user. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { NEEDS, test } from '../guarantees/_test.ts'
import type { TestMachine } from '../rootless/machine.ts'
import { DeputyLab, type LabOptions, SMALL_JOB } from './_lab.ts'

const WRITE = ['--', 'sh', '-c', 'echo 42 > answer.txt']

async function labFor(t: ExecutionContext, options: LabOptions): Promise<DeputyLab> {
  const lab = new DeputyLab()
  t.teardown(async () => await lab.down())
  await lab.up(options)
  await lab.laptop.write({ 'notes.txt': '' })
  return lab
}

async function submit(laptop: TestMachine, name: string, ...rest: string[]): Promise<void> {
  await laptop.ok('--on=@deputy', 'run', '-dy', `--name=${name}`, '--wait=5m', ...SMALL_JOB, ...rest)
}

async function answerOf(laptop: TestMachine, name: string, provider: string): Promise<string> {
  await laptop.ok('job', 'wait', name)
  await laptop.ok('job', 'result', name, '--output', name)
  return readFileSync(join(laptop.place.project, name, provider, 'answer.txt'), 'utf8')
}

test(`${NEEDS} the deputy has her friends, bans and name`, async (t) => {
  const lab = await labFor(t, {})
  const { laptop } = lab
  const gpu = lab.machine('gpu')
  const desk = await lab.add('desk')

  await submit(laptop, 'named', '--only=host,gpu', ...WRITE)
  t.is(await answerOf(laptop, 'named', 'gpu'), '42\n')
  t.like(JSON.parse(await gpu.ok('provider', 'history', '--json')), { jobs: [{ knownAs: 'laptop' }] })

  for (const provider of [gpu, desk]) await provider.ok('provider', 'pause', '--for=1h')
  await submit(laptop, 'waits', ...WRITE)
  await laptop.ok('ban', 'gpu')
  const mandate = join(lab.deputyFolders()[0] ?? '', 'home/node/mandate.json')
  await lab.until('the ban to arrive', () => !readFileSync(mandate, 'utf8').includes('"bans": []'))
  await lab.stop(laptop)
  for (const provider of [gpu, desk]) await provider.ok('provider', 'resume')
  await lab.until('the job to end', async () => / laptop +waits /.test(await desk.ok('provider', 'history')))
  await lab.start(laptop)
  t.is(await answerOf(laptop, 'waits', 'desk'), '42\n')
  t.notRegex(await laptop.ok('project', 'list'), /deputy/)
})

test(`${NEEDS} a member's deputy follows the upgrade to a managed network`, async (t) => {
  const lab = await labFor(t, { network: 'private' })
  const { laptop, host } = lab
  const gpu = lab.machine('gpu')
  await gpu.ok('provider', 'pause', '--for=1h')
  await submit(laptop, 'waits', ...WRITE)
  const members = ['--member=anna=host', '--member=ben=gpu', '--key=recovery.key']
  const { id } = await laptop.json<{ id: string }>('network', 'upgrade', '--name=olga', '--yes', ...members)
  for (const machine of [host, gpu]) {
    const follows = async (): Promise<boolean> => (await machine.swarm('network', 'upgrade', id, '--yes')).code === 0
    await lab.until(`${machine.place.name} to follow`, follows, 40_000)
  }
  await gpu.ok('provider', 'resume')
  t.is(await answerOf(laptop, 'waits', 'gpu'), '42\n')
  t.regex(await gpu.ok('provider', 'history'), / member:olga +waits /)
})
