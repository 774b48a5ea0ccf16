/** `swarm job apply`, against a node double. */
import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { type Tree, writeTree } from '../../apply/_machine.ts'
import { writeBaseline } from '../../apply/baseline.ts'
import { writeRecord } from '../../apply/record.ts'
import { JOB, OTHER } from '../../http/_samples.ts'
import { DONE, setUp } from '../_ended-job.ts'

async function withResult(t: ExecutionContext, tree: Tree, relation: 'friend' | 'stranger' = 'friend') {
  const { node, run, place } = await setUp(t)
  const home = realpathSync(place.dir)
  const project = join(home, 'work')
  const output = join(project, 'swarm-results', 'train')
  const setFolder = (folder: string, reason = ''): void => {
    const providers = [{ peer: OTHER, name: 'bob', folder, sizeBytes: 5, missing: false, reason }]
    node.state.result = { job: JOB, outcome: DONE, output, log: join(output, 'log.txt'), providers }
  }
  writeTree(join(output, 'bob'), tree)
  setFolder(join(output, 'bob'))
  const member = {
    peer: OTHER,
    name: 'bob',
    index: 0,
    region: '',
    roles: [],
    units: [],
    priceMicroPerGpuHour: 0,
    epoch: 1
  }
  node.change({ members: [{ ...member, relation }] })
  const paths = { project, workingDir: project, home, tmp: join(home, 'tmp'), output, searchPath: '' }
  const record = { ...paths, job: JOB, submittedAt: Date.now() + 1, isInPlace: true, host: '' }
  await writeRecord(place.dataDir, record)
  await writeBaseline(place.dataDir, record, { included: { paths: [], large: [] }, without: [], repository: undefined })
  const apply = async (...flags: string[]) => await run('job', 'apply', JOB, ...flags)
  return { apply, project, home, setFolder }
}

test('without a terminal, what needs a yes is named and exits with 125; --yes applies it, and --undo reverts it', async (t) => {
  const { apply, project } = await withResult(t, {
    'model.pt': 'new',
    'train.py': 'new'
  })
  const dryRun = await apply('--dry-run')
  t.like(dryRun, { code: 0, stdout: 'add      model.pt\nreplace  train.py  (asks: source, code)\n' })
  t.false(existsSync(join(project, 'model.pt')))

  const unasked = await apply()
  t.is(unasked.code, 125)
  t.regex(unasked.stderr, /added 1 file: model\.pt\nnot applied, because it needs your yes: train\.py\n.* --yes/)

  const applied = await apply('--yes', '--json')
  t.like(JSON.parse(applied.stdout), {
    exitCode: 0,
    complete: true,
    files: [{ action: 'same' }, { path: join(project, 'train.py'), action: 'replace' }]
  })

  t.like(await apply('--undo'), { code: 0, stderr: 'restored 1 file: train.py\nremoved 1 file: model.pt\n' })
  t.is(readFileSync(join(project, 'train.py'), 'utf8'), 'print(1)\n')
})

test("a stranger's result needs a yes, and its names cannot control the terminal", async (t) => {
  const { apply } = await withResult(t, { 'a\u001b[2J': 'new' }, 'stranger')
  const { code, stderr } = await apply()
  t.is(code, 125)
  t.true(stderr.includes("comes from a stranger's machine: a\\x1b[2J\n"), stderr)
})

test('an incomplete result exits with 125, and a node cannot name another directory as the result', async (t) => {
  const { apply, project, home, setFolder } = await withResult(t, { 'model.pt': 'new' })
  setFolder(join(project, 'swarm-results', 'train', 'bob'), 'a file was lost')
  t.like(await apply('--yes'), { code: 125 })
  t.true(existsSync(join(project, 'model.pt')))

  writeTree(home, { 'private/key': 'secret' })
  setFolder(join(home, 'private'))
  const { code, stderr } = await apply('--yes')
  t.is(code, 125)
  t.regex(stderr, /the result of j-\w+ is not in /)
  t.false(existsSync(join(project, 'key')))
})

test('a job that this machine has not recorded is refused', async (t) => {
  const { run } = await setUp(t)
  const { code, stderr } = await run('job', 'apply', JOB)
  t.is(code, 2)
  t.regex(stderr, /no record.*\n.*swarm job result/)
})
