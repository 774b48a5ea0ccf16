/** `swarm run --in-place` and its setting, against a node double. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { JobSubmission } from '../../../jobs/job.ts'
import { writeTree } from '../../apply/_machine.ts'
import { makePlace, serveDouble, swarm } from '../_harness.ts'
import { MEMBERS, outcome, play } from '../_play.ts'

/** Each job returns `new.py`, which needs a yes. */
async function setUp(t: ExecutionContext, relation: 'friend' | 'stranger', exitCode = 0) {
  const { dataDir, workDir, env } = makePlace(t)
  const node = await serveDouble(t, dataDir)
  const submissions: JobSubmission[] = []
  node.onSubmit = (job) => {
    submissions.push(job)
    play(node, outcome(exitCode === 0 ? {} : { cause: 'failed', exitCode }), '')
    node.change({ members: MEMBERS.map((member) => ({ ...member, relation })) })
    for (const provider of node.state.result?.providers ?? []) {
      provider.folder = join(job.output, provider.name)
      writeTree(provider.folder, { 'new.py': 'new' })
    }
  }
  const run = async (flags: string[], variables = {}) =>
    await swarm(['run', ...flags, '--', 'python', 'train.py'], { cwd: workDir, env: { ...env, ...variables } })
  return { node, run, submissions, isApplied: () => existsSync(join(workDir, 'new.py')) }
}

test("--yes applies a friend's result, but not a stranger's", async (t) => {
  const friend = await setUp(t, 'friend')
  t.like(await friend.run(['--in-place', '--yes']), { code: 0 })
  t.true(friend.isApplied())

  const stranger = await setUp(t, 'stranger')
  const { code, stdout } = await stranger.run(['--in-place', '--yes', '--json'])
  t.is(code, 125)
  t.like(JSON.parse(stdout), { exitCode: 125, exit: 'bad-result', applied: { files: [{ reason: 'unconfirmed' }] } })
  t.false(stranger.isApplied())
})

test("the program's failure takes precedence over a file that was not applied", async (t) => {
  const { run } = await setUp(t, 'friend', 3)
  const { code, stderr } = await run(['--in-place'])
  t.is(code, 3)
  t.regex(stderr, /not applied, because it needs your yes: new\.py/)
})

test('a job that waits for another is told that it lacks the files of that one', async (t) => {
  const { run } = await setUp(t, 'friend')
  const { stderr } = await run(['--in-place', '--detach', '--after', 'train'])
  t.regex(stderr, /gets the project as it is now, without the files of train/)
})

test('the setting does not let a job past a stricter SWARM_ONLY', async (t) => {
  const { node, run, submissions } = await setUp(t, 'friend')
  node.people.only = 'friends'
  const { stderr } = await run(['--detach'], { SWARM_IN_PLACE: 'all', SWARM_ONLY: 'mine' })
  t.regex(stderr, /SWARM_ONLY is mine/)
  t.deepEqual(submissions, [])
})

test('the setting holds in its directories, and only if no stranger can get the job', async (t) => {
  const cases: Array<[flags: string[], setting: string, isInPlace: boolean]> = [
    [['--only', 'mine'], '.', true],
    [['--only', 'mine'], '/elsewhere', false],
    [['--only', 'mine', '--no-in-place'], 'all', false],
    [['--only', 'anyone'], 'all', false]
  ]
  for (const [flags, setting, isInPlace] of cases) {
    const { run, submissions } = await setUp(t, 'friend')
    const { stderr } = await run([...flags, '--detach'], { SWARM_IN_PLACE: setting })
    t.is(submissions[0]?.inPlace ?? false, isInPlace, stderr)
    t.is(stderr.includes('swarm job apply j-'), isInPlace)
    t.is(stderr.includes('strangers could learn your paths'), flags.includes('anyone'))
  }
})
