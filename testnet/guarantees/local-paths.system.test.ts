/** A job has its user's paths. `TEST_ROWS='in place'` runs only the rows whose titles match. */
import { chmodSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import { responseJson } from '../../node/app/http/client.ts'
import { describeJob } from '../../node/app/submit/describe.ts'
import type { RunFlags } from '../../node/app/submit/job/submission.ts'
import { commitFiles } from '../../node/files/archive/git/_repository.ts'
import type { JobView } from '../../node/jobs/job.ts'
import { SANDBOXES } from './_columns.ts'
import { Network, type Placement } from './_network.ts'
import { canRun, NEEDS, test } from './_test.ts'

const TIMEOUT_MS = 600_000

interface Row extends Placement {
  promise: keyof typeof CHECKS
}

const CHECKS = {
  'writes to the local path': writesToLocalPath,
  'runs in place': runsInPlace,
  'returns a file that stays open at the local path': returnsOpenFile,
  'runs without the paths, unless it names one': lacksLocalPath,
  'runs below /data and /work': runsBelowSandboxFolders,
  'fails if it names its path in /usr': namesSystemPath
}
const WITH_MOUNTS = SANDBOXES.filter((sandbox) => sandbox !== 'process')
const ALL_ROWS: Row[] = [
  ...WITH_MOUNTS.flatMap((sandbox): Row[] => [
    { workload: 'job', sandbox, promise: 'writes to the local path' },
    { workload: 'job', sandbox, promise: 'runs in place' },
    { workload: 'job', sandbox, promise: 'runs below /data and /work' }
  ]),
  ...(['step', 'trial', 'map', 'service'] as const).map(
    (workload): Row => ({ workload, sandbox: 'userns', promise: 'writes to the local path' })
  ),
  { workload: 'map', sandbox: 'full', promise: 'returns a file that stays open at the local path' },
  { workload: 'per-node', sandbox: 'full', promise: 'runs in place' },
  { workload: 'job', sandbox: 'full', promise: 'fails if it names its path in /usr' },
  { workload: 'job', sandbox: 'process', promise: 'runs without the paths, unless it names one' }
]
const titleOf = ({ workload, sandbox, promise }: Row): string => `${workload}, ${sandbox}: ${promise}`
const ROWS = ALL_ROWS.filter((row) => new RegExp(process.env['TEST_ROWS'] ?? '').test(titleOf(row)))

let network: Network

if (canRun) {
  ava.before(async (t) => {
    t.timeout(TIMEOUT_MS)
    network = new Network()
    await network.up(ROWS)
  })
  ava.after.always(async () => await network.down())
}

for (const [at, row] of ROWS.entries())
  test(`${NEEDS} ${titleOf(row)}`, async (t) => {
    t.timeout(TIMEOUT_MS)
    await CHECKS[row.promise](t, row, `p${String(at).padStart(2, '0')}`)
  })

async function writesToLocalPath(t: ExecutionContext, row: Row, name: string): Promise<void> {
  const project = network.folderOf(name)
  // Reads through one path what it wrote through the other.
  const script = `echo "$(pwd) $HOME $(cat /work/input.txt)" > ${project}/seen.txt; cat seen.txt; echo reported`
  writeFiles(project, { 'input.txt': 'input', 'run.sh': `${script}; [ ${row.workload} != service ] || sleep 600` })
  const expected = `${project} ${network.requester.place.home} input`
  await network.start(row, { name, command: 'sh run.sh', fields: { ray: 'none' } })
  const { job } = await network.until(async () => (await network.jobs(name))[0])
  // A map's log lacks the output of its pieces, and a step's result stays at its provider.
  if (row.workload === 'step' || row.workload === 'service') {
    await network.until(async () => (await network.log(job)).includes('reported') || undefined)
    t.true((await network.log(job)).split('\n').includes(expected))
    return
  }
  const [seen = ''] = await network.until(async () => results(project, '**/seen.txt'))
  t.is(seen, `${expected}\n`)
}

async function runsInPlace(t: ExecutionContext, row: Row, name: string): Promise<void> {
  const project = network.folderOf(name)
  const { home } = network.requester.place
  commitFiles(project, {
    'sub/own.txt': 'own\n',
    run: `#!/bin/sh
echo "$0 $(pwd -P) $HOME $(cat prepared.txt ~/prepared.txt /work/sub/own.txt)" > seen.txt
echo cached > cache/file; cat /work/sub/cache/file >> seen.txt
echo shared > common/$$-$SWARM_NODE_RANK; cat /work/sub/common/$$-$SWARM_NODE_RANK >> seen.txt
echo notes > ~/notes.txt
echo ~job >> seen.txt
for name in moved-$SWARM_NODE_RANK common/moved-$SWARM_NODE_RANK cache/moved-$SWARM_NODE_RANK; do
  echo moved > $name.a
  python3 -c "import os; os.rename('/work/sub/$name.a', '$name.b'); os.rename('$name.b', '/work/sub/$name.c')"
  ln /work/sub/$name.c $name.d; ln $name.d /work/sub/$name.e; cat $name.e >> seen.txt
done`
  })
  const setup = 'pwd -P > prepared.txt; echo home > ~/prepared.txt'
  const fields = { ray: 'none', setup, volume: `${name}:./cache`, shared: 'common' } as const
  const command = `${project}/run`
  chmodSync(command, 0o755)
  await network.start(row, { name, command, fields, subdir: 'sub' })
  const view = await ended(name)
  t.is(view.outcome?.cause, 'succeeded', await network.log(view.job))
  const seen = `${command} ${project}/sub ${home} ${project}/sub\nhome\nown\ncached\nshared\n${home}\n${'moved\n'.repeat(3)}`
  const forEachMember = (text: string): string[] => view.members.map(() => text)
  t.deepEqual(results(`${project}/sub`, '**/seen.txt'), forEachMember(seen))
  t.deepEqual(results(`${project}/sub`, '**/swarm-home/*'), forEachMember('notes\n'))
}

async function returnsOpenFile(t: ExecutionContext, row: Row, name: string): Promise<void> {
  const project = network.folderOf(name)
  const program = `import swarm
with open('${project}/rows.txt', 'w') as rows:
    for piece in swarm.pieces():
        rows.write(piece.word)`
  writeFiles(project, { 'main.py': program })
  await network.start(row, { name, command: 'python main.py', fields: { ray: 'none' } })
  t.deepEqual(await network.until(async () => results(project, '**/rows.txt')), ['piece'])
}

async function lacksLocalPath(t: ExecutionContext, row: Row, name: string): Promise<void> {
  const run = async (prefix: string, script: (project: string) => string, flags: string[] = []) => {
    const project = network.folderOf(prefix + name)
    writeFiles(project, { 'run.sh': script(project) })
    await network.start(row, { name: prefix + name, command: 'sh run.sh', fields: { ray: 'none' } }, flags)
    return { project, outcome: (await ended(prefix + name)).outcome }
  }
  const relative = await run('relative-', () => 'echo notes > ~/notes.txt')
  t.deepEqual(results(relative.project, '**/swarm-home/*'), ['notes\n'])
  const named = await run('named-', (project) => `ls ${project}; true`)
  t.regex(named.outcome?.detail ?? '', /run\.sh contains .* cannot mount.*--no-strict/)
  const accepted = await run('accepted-', (project) => `ls ${project}; true`, ['--no-strict'])
  t.is(accepted.outcome?.cause, 'succeeded')
}

/** A test cannot put a project there, so the submission only claims these paths. */
async function runsBelowSandboxFolders(t: ExecutionContext, row: Row, name: string): Promise<void> {
  const script = `echo "$(pwd -P) $HOME" $(ls --ignore=swarm-results) $(cat prepared.txt) > seen.txt
echo cached > cache/file; echo notes > ~/notes.txt`
  const placed = network.flagsOf(row).map((flag) => flag.slice('--'.length).split('='))
  for (const [at, [project, home]] of [
    ['/data/ann/project', '/data/ann'],
    ['/work/ann/project', '/work/ann'],
    ['/work', '/home/ann']
  ].entries() as Iterable<[number, [string, string]]>) {
    const directory = network.folderOf(`${name}-${at}`)
    writeFiles(directory, { 'run.sh': script })
    const own = { name: `${name}-${at}`, ray: 'none', setup: 'pwd -P > prepared.txt', volume: [`${name}:./cache`] }
    const fields = { ...Object.fromEntries(placed), ...own, timeout: ['bids=50s', 'start=200s'] } as RunFlags
    const { body } = await describeJob({ fields, command: ['sh', 'run.sh'], env: {}, directory })
    await responseJson(network.client().jobs.$post({ json: { ...body, localPaths: { project, home } } }))
    const view = await ended(own.name)
    t.is(view.outcome?.cause, 'succeeded', `${view.outcome?.detail} ${await network.log(view.job)}`)
    t.deepEqual(results(directory, '**/seen.txt'), [`${project} ${home} cache prepared.txt run.sh ${project}\n`])
    t.deepEqual(results(directory, '**/swarm-home/*'), ['notes\n'])
    t.is(results(directory, '**/{prepared.txt,cache/file}'), undefined)
  }
}

async function namesSystemPath(t: ExecutionContext, row: Row, name: string): Promise<void> {
  const directory = network.folderOf(name)
  writeFiles(directory, { 'run.sh': 'ls /usr/src/app/data; true' })
  const placed = network.flagsOf(row).map((flag) => flag.slice('--'.length).split('='))
  const fields = { ...Object.fromEntries(placed), name, ray: 'none', timeout: ['bids=50s', 'start=200s'] } as RunFlags
  const { body } = await describeJob({ fields, command: ['sh', 'run.sh'], env: {}, directory })
  const localPaths = { project: '/usr/src/app', home: '/root' }
  await responseJson(network.client().jobs.$post({ json: { ...body, localPaths } }))
  t.regex((await ended(name)).outcome?.detail ?? '', /run\.sh contains \/usr\/src\/app, .*--no-strict/)
}

async function ended(name: string): Promise<JobView> {
  return await network.until(async () => (await network.jobs(name)).find(({ phase }) => phase === 'ended'))
}

function writeFiles(folder: string, files: Record<string, string>): void {
  mkdirSync(folder, { recursive: true })
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
}

/** The contents of the matching result files, or undefined if there are none yet. */
function results(folder: string, pattern: string): string[] | undefined {
  const files = globSync(join(folder, 'swarm-results', pattern))
  return files.length === 0 ? undefined : files.map((file) => readFileSync(file, 'utf8'))
}
