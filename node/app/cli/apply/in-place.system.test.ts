/** `swarm run --in-place` and its setting, against a node double. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { JobSubmission } from '../../../jobs/job.ts'
import { type Tree, writeTree } from '../../apply/_machine.ts'
import { inTerminal } from '../../terminal/_terminal.ts'
import { makePlace, serveDouble, start, swarm } from '../_harness.ts'
import { MEMBERS, outcome, play } from '../_play.ts'

/** Each job returns `result.files`. The default needs a yes. */
async function setUp(t: ExecutionContext, relation: 'friend' | 'stranger', exitCode = 0) {
  const { dataDir, workDir, env } = makePlace(t)
  const node = await serveDouble(t, dataDir)
  const submissions: JobSubmission[] = []
  const result: { files: Tree } = { files: { 'new.py': 'new' } }
  node.onSubmit = (job) => {
    submissions.push(job)
    play(node, outcome(exitCode === 0 ? {} : { cause: 'failed', exitCode }), '')
    node.change({ members: MEMBERS.map((member) => ({ ...member, relation })) })
    for (const provider of node.state.result?.providers ?? []) {
      provider.folder = join(job.output, provider.name)
      writeTree(provider.folder, result.files)
    }
  }
  const run = async (flags: string[], variables = {}) =>
    await swarm(['run', ...flags, '--', 'python', 'train.py'], { cwd: workDir, env: { ...env, ...variables } })
  return { node, run, submissions, result, workDir, env, isApplied: () => existsSync(join(workDir, 'new.py')) }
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

test('a job runs in place unless its flag or the setting says false', async (t) => {
  const cases: Array<[flags: string[], variables: object, isInPlace: boolean]> = [
    [[], {}, true],
    [['--no-in-place'], {}, false],
    [[], { SWARM_IN_PLACE: 'false' }, false],
    [['--in-place'], { SWARM_IN_PLACE: 'false' }, true],
    [[], { SWARM_IN_PLACE: '~/thesis,/elsewhere' }, true]
  ]
  for (const [flags, variables, isInPlace] of cases) {
    const { run, submissions } = await setUp(t, 'friend')
    const { stderr } = await run([...flags, '--detach'], variables)
    t.is(submissions[0]?.inPlace, isInPlace, stderr)
  }
})

test('a commit of the job is not applied, and the message says where it is', async (t) => {
  const { run, result } = await setUp(t, 'friend')
  result.files = { '.git/refs/heads/main': 'new' }
  const { code, stderr } = await run(['--in-place'])
  t.is(code, 125)
  t.regex(stderr, /commits and refs are in \S+\/alice\/\.git$/m)
})

test('in a terminal, each file is named once, and the question fits', async (t) => {
  const { result, workDir, env } = await setUp(t, 'friend')
  const scripts = Array.from({ length: 6 }, (_, at) => [`generated_experiment_${at}.py`, 'new'])
  result.files = { ...Object.fromEntries(scripts), 'score.txt': '1' }
  const within = inTerminal([['Apply these?', 'n\r']])
  const { stdout } = await start(['run', '--in-place', '--', 'true'], { cwd: workDir, env, within }).ended
  t.is(stdout.match(/score\.txt/g)?.length, 1, stdout)
  t.regex(stdout, /^ {2}writes code: .{1,83}\r?$/m)
})

test('with --no-in-place, the JSON comes before the summary', async (t) => {
  const { workDir, env } = await setUp(t, 'friend')
  const within = ['sh', '-c', '"$@" 2>&1', 'sh']
  const { stdout } = await start(['run', '--no-in-place', '--json', '--', 'true'], { cwd: workDir, env, within }).ended
  t.regex(stdout, /^\{"job".*receipts are signed/ms)
})

test('a result is applied without a flag, unless it is meant to stay apart', async (t) => {
  const cases: Array<[flags: string[], variables: object, isApplied: boolean]> = [
    [[], {}, true],
    [['--no-in-place'], {}, false],
    [[], { SWARM_IN_PLACE: 'false' }, false],
    [['--output', '../out'], {}, false],
    [['--output', '../out', '--in-place'], {}, true]
  ]
  for (const [flags, variables, expected] of cases) {
    const { run, isApplied } = await setUp(t, 'friend')
    t.like(await run(['--yes', ...flags], variables), { code: 0 })
    t.is(isApplied(), expected, flags.join(' '))
  }
})

test('with --no-strict, a file that was not applied is only reported', async (t) => {
  const { code, stderr } = await (await setUp(t, 'friend')).run(['--no-strict'])
  t.is(code, 0)
  t.regex(stderr, /needs your yes: new\.py/)
})
