/** Detached work goes to the deputy, or stays on the laptop and says why. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { canRun, NEEDS, test } from '../guarantees/_test.ts'
import type { Variables } from '../rootless/command.ts'
import { DeputyLab, SMALL_JOB } from './_lab.ts'

const HANDED_OVER = /your deputy on host manages it; you can close this machine/
const QUOTA_MIB = 64

let lab: DeputyLab

ava.before(async () => {
  if (!canRun) return
  lab = new DeputyLab()
  const host = { SWARM_DEPUTY_DISK_MIB: String(QUOTA_MIB), SWARM_DATA_HOSTS: 'off' }
  await lab.up({ usesDeputy: false, env: (name): Variables => (name === 'host' ? host : {}) })
  await lab.laptop.write({
    'first.py': "open('answer.txt', 'w').write('21')\n",
    'second.py': "open('double.txt', 'w').write(str(2 * int(open('/data/first/answer.txt').read())))\n",
    '../large/zeros': '0'.repeat((QUOTA_MIB + 1) << 20),
    '../patients/list.csv': 'name\n'
  })
})
ava.after.always(async () => await (lab as DeputyLab | undefined)?.down())

async function detach(flags: readonly string[], command = ['true']) {
  return await lab.laptop.swarm('run', '-dy', ...SMALL_JOB, ...flags, '--', ...command)
}

/** @throws unless the job is in exactly one place */
async function isOnLaptop(job: string): Promise<boolean> {
  const { jobs } = await lab.laptop.json<{ jobs: Array<{ job: string; deputy?: object }> }>('ps', '--all')
  const rows = jobs.filter((row) => row.job === job)
  if (rows.length !== 1) throw new Error(`${job} is listed ${rows.length} times`)
  return rows[0]!.deputy === undefined
}

test(`${NEEDS} without consent, nothing is handed over, and a waiting job names a willing host`, async (t) => {
  await lab.until('an offer', async () => (await lab.laptop.ok('deputy', 'hosts')).includes('a deputy with'))
  const { stdout, stderr } = await detach(['--wait=1h', '--gpus=8'])
  t.regex(stderr, /swarm deputy use host/)
  await lab.laptop.ok('cancel', stdout.trim())
  t.is((await lab.laptop.swarm('deputy', 'use', 'host')).code, 2)
  t.deepEqual(await lab.deputies(), [])
  await lab.useDeputy(lab.laptop)
})

for (const [name, flags, reason] of [
  ['--no-deputy', ['--no-deputy'], /because of --no-deputy/],
  ['an --only that excludes the host', ['--only=gpu'], /because --only gpu does not allow host/],
  ['a volume', ['--volume=cache:/cache'], /because its volumes belong to this machine/],
  ['a program to notify', ['--notify=true'], /because a deputy can notify only https webhooks/],
  ['a webhook that the host blocks', ['--notify=https://127.0.0.1:1/'], /because host does not let deputies reach/],
  [
    'data beyond the quota',
    ['--data=large=../large'],
    /because your deputy cannot take it: this work needs 68.2 MB, but/
  ]
] as const)
  test(`${NEEDS} work stays on the laptop and says why: ${name}`, async (t) => {
    const { code, stdout, stderr } = await detach(['--wait=1h', '--gpus=8', ...flags])
    t.is(code, 0, stderr)
    t.regex(stderr, reason)
    t.notRegex(stderr, HANDED_OVER)
    t.true(await isOnLaptop(stdout.trim()))
    await lab.laptop.ok('cancel', stdout.trim())
  })

test(`${NEEDS} a dataset with a rule does not reach the host`, async (t) => {
  await lab.laptop.ok('data', 'add', 'patients', '../patients', '--only=gpu')
  const { stdout, stderr } = await detach(['--wait=1h', '--gpus=8', '--data=copy=../patients'])
  t.regex(stderr, /needs this machine awake, because .*patients/)
  t.true(await isOnLaptop(stdout.trim()))
  await lab.laptop.ok('cancel', stdout.trim())
})

test(`${NEEDS} a job follows the deputy's job whose result it reads, or is refused`, async (t) => {
  t.regex((await detach(['--name=first'], ['python', 'first.py'])).stderr, HANDED_OVER)
  const flags = ['--name=second', '--data=first=job:first']
  const refused = await detach([...flags, '--no-deputy'])
  t.is(refused.code, 2)
  t.regex(refused.stderr, /needs first, which your deputy on host manages/)
  const second = await detach(flags, ['python', 'second.py'])
  t.regex(second.stderr, HANDED_OVER)
  t.false(await isOnLaptop(second.stdout.trim()))
  await lab.laptop.ok('job', 'wait', 'second')
  await lab.laptop.ok('job', 'result', 'second', '--output', 'second')
  t.is(readFileSync(join(lab.laptop.place.project, 'second/gpu/double.txt'), 'utf8'), '42')
})

test(`${NEEDS} a job that is run again goes to the deputy too`, async (t) => {
  const { code, stderr } = await lab.laptop.swarm('job', 'again', 'first', '--detach', '--yes')
  t.is(code, 0, stderr)
  await lab.laptop.ok('job', 'wait', 'first')
  t.regex(stderr, HANDED_OVER)
})

test(`${NEEDS} while the host is down, new work stays on the laptop`, async (t) => {
  await lab.kill(lab.host)
  const { stdout, stderr } = await detach([])
  t.regex(stderr, /needs this machine awake, because .*host does not respond/)
  t.true(await isOnLaptop(stdout.trim()))
})
