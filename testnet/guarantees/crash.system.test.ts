/**
 * A provider whose node was killed returns what its job had written, in every sandbox. Until then, its backup does.
 * `TEST_ROWS='userns|image'` runs only the rows whose titles match.
 */
import { createHash, randomUUID } from 'node:crypto'
import { globSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { NOTES } from '../../node/files/transfer/result-notes.ts'
import { DOWNLOAD_MS } from '../../node/lease/environment/_downloads.ts'
import type { JobResult } from '../../node/jobs/job.ts'
import type { LogLine } from '../../protocol/checker/checker.ts'
import { NEEDS, test } from '../rootless/_test.ts'
import { output, run } from '../rootless/command.ts'
import type { TestMachine } from '../rootless/machine.ts'
import { missingSitePrerequisites } from '../rootless/site.ts'
import { SANDBOXES } from './_columns.ts'
import { Network, type Placement, providersOf } from './_network.ts'

/** The program leaves a link in place of `$SWARM_OUTPUT`, which the node must not follow on the host. */
const PROGRAM = [
  'echo epoch 40 > last.pt',
  'echo edited >> notes.txt',
  'echo epoch 30 > "$SWARM_OUTPUT/best.pt"',
  '[ -z "$1" ] || { mv "$SWARM_OUTPUT" "$SWARM_OUTPUT.old"; ln -s "$1" "$SWARM_OUTPUT"; }',
  'echo saved',
  'sleep 600'
].join('\n')

/** Works through a queue. A run that began with its first input waits after the second, for the crash. */
const RESUMING = [
  // The other rank records progress at its stop, which the lost rank's backup does not match.
  '[ "${NODE_RANK:-0}" = "$WRITER" ] || { trap "echo > late; exit" TERM; [ -L /sent/latest ] || { sleep 600 & wait; }; exit; }',
  '[ ! -e late ] || exit 3',
  '[ -e latest ] || { first=1; mkdir empty; }',
  'for input in queue/*; do',
  '  cat "$input" >> rows.txt; cp rows.txt "model-${input#*/}"; ln -sf "$PWD/model-${input#*/}" latest; rm "$input"',
  '  [ "$first$input" != 1queue/2 ] || { echo saved; sleep 600; }',
  'done',
  'rmdir empty'
].join('\n')

/** Keeps its rows in the directory `$1`, its cursor in the project, and at last copies the rows there too. */
const APPENDING = [
  'for row in $(seq $(($(cat cursor) + 1)) 3); do',
  '  echo row $row >> "$(eval echo $1)/$2"; echo $row > cursor',
  '  [ $row != 2 ] || [ -e hurry ] || { echo saved; sleep 600; }',
  'done',
  'cp "$(eval echo $1)/$2" all.txt'
].join('\n')

const isChosen = (title: string): boolean => new RegExp(process.env['TEST_ROWS'] ?? '').test(title)
const rows = SANDBOXES.filter(isChosen).map((sandbox): Placement => ({ workload: 'job', sandbox }))
const backupRows = (
  [
    { title: 'backup of a job', workload: 'job', sandbox: 'full', writer: 0 },
    { title: 'backup in an image', workload: 'job', sandbox: 'image', writer: 0 },
    { title: 'backup of rank 0', workload: 'per-node', sandbox: 'full', writer: 0 },
    { title: 'backup of rank 1', workload: 'per-node', sandbox: 'full', writer: 1 }
  ] as const
).filter(({ title }) => isChosen(title))
const appendingRows = (
  [
    { title: 'rows in the output of a backup', place: '$SWARM_OUTPUT', comesBack: false },
    { title: 'rows in the home of a backup', place: '$HOME', comesBack: false },
    { title: 'rows in /tmp of a backup', place: '/tmp', comesBack: false },
    { title: 'rows in the output of a provider that comes back', place: '$SWARM_OUTPUT', comesBack: true }
  ] as const
)
  .filter(({ title }) => isChosen(title))
  .map((row) => ({ ...row, workload: 'job', sandbox: 'full' }) as const)
let network: Network

if (missingSitePrerequisites().length === 0) {
  ava.before(async (t) => {
    t.timeout(DOWNLOAD_MS)
    network = new Network({ requesterEnv: { TEST_BACKUP_EVERY_MS: '3000' } })
    await network.up([...rows, ...backupRows, ...appendingRows])
  })
  ava.after.always(async () => await network.down())
}

for (const row of rows)
  test(`${NEEDS} ${row.sandbox}: a provider that comes back returns its job's files`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    const files = await crashDuringJob(row, `saves-${row.sandbox}`)
    t.deepEqual(files, { 'last.pt': 'epoch 40\n', 'notes.txt': 'sent\nedited\n', 'best.pt': 'epoch 30\n' })
    const provider = network.machine(providersOf(row)[0])
    t.deepEqual(globSync(['work/*/logs', 'host/**/keeps-files'], { cwd: network.dataDir(provider) }), [])
  })

for (const row of rows.filter(({ sandbox }) => sandbox === 'full'))
  test(`${NEEDS} ${row.sandbox}: the job's link leads the restarted node to none of its own files`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    const own = join(network.machine('full').place.home, 'own')
    mkdirSync(own)
    writeFileSync(join(own, 'private.pt'), 'private')
    const files = await crashDuringJob(row, 'links', own)
    t.false('private.pt' in files)
    t.is(files['last.pt'], 'epoch 40\n')
    t.is(statSync(own).uid, 0)
  })

for (const row of backupRows)
  test(`${NEEDS} ${row.title}: after a crash, the same command resumes`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    const { requester } = network
    const name = row.title.replaceAll(' ', '-')
    const queue = [1, 2, 3].map((number) => [`${name}/queue/${number}`, `row ${number}\n`])
    await requester.write({ [`${name}/program.sh`]: RESUMING, ...Object.fromEntries(queue) })
    const size = row.workload === 'per-node' ? ['--nodes=2', '--per-node'] : []
    const flags = [`--name=${name}`, '--ray=none', '--wait=5m', `--env=WRITER=${row.writer}`, ...size]
    const argv = ['swarm', 'run', '--yes', ...flags, ...network.flagsOf(row), '--', 'sh', 'program.sh']
    const submit = async () => await run(requester.command(['env', '-C', network.folderOf(name), ...argv]))
    const read = (path: string): string => readFileSync(join(network.folderOf(name), path), 'utf8')

    const crashed = submit()
    const { job, members } = await network.until(async () =>
      (await network.jobs(name)).find(({ phase }) => phase === 'running')
    )
    await untilCopied(job)
    const provider = network.machine(members.find(({ roles }) => roles.includes('head') === (row.writer === 0))!.name)
    await crash(provider)
    // Without another member that has seen the crash, a script would wait ten minutes for the provider.
    if (members.length === 1) await requester.swarm('cancel', job)
    const { code, stderr } = await crashed
    await restart(provider)
    t.is(code, members.length === 1 ? 124 : 123, stderr)
    t.regex(stderr, /its last backup, taken \d+ s before the job ended.*--min-nodes/)

    const resumed = await submit()
    t.is(resumed.code, 0, `${stderr}\n${resumed.stderr}`)
    t.deepEqual([read('rows.txt'), read('latest')], ['row 1\nrow 2\nrow 3\n', 'row 1\nrow 2\nrow 3\n'])
  })

for (const [index, row] of appendingRows.entries())
  test(`${NEEDS} ${row.title}: no job continues from the cursor without them`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    const { requester } = network
    const name = `appending-${index}`
    const file = `rows-${randomUUID()}.log`
    t.teardown(() => rmSync(join('/tmp', file), { force: true }))
    await requester.write({ [`${name}/program.sh`]: APPENDING, [`${name}/cursor`]: '0\n' })
    const swarm = async (...args: string[]) =>
      await run(requester.command(['env', '-C', network.folderOf(name), 'swarm', ...args]))
    const flags = ['--yes', `--name=${name}`, '--ray=none', '--wait=5m', ...network.flagsOf(row)]
    const submit = async (...more: string[]) =>
      await swarm('run', ...flags, ...more, '--', 'sh', 'program.sh', row.place, file)

    await submit('--detach')
    const { job } = await network.until(async () => (await network.jobs(name)).find(({ phase }) => phase === 'running'))
    await untilCopied(job)
    const provider = network.machine(providersOf(row)[0])
    await crash(provider)
    if (row.comesBack) await restart(provider)
    else await swarm('cancel', job)
    await network.until(async () => {
      const { stderr } = await swarm('job', 'result', job)
      return stderr.includes(row.comesBack ? 'the last writes' : 'its last backup') || undefined
    })
    const applied = await swarm('job', 'apply', job, '--yes')
    if (!row.comesBack) await restart(provider)
    await requester.write({ [`${name}/hurry`]: '' })
    const refused = await submit()
    t.is(refused.code, 2, refused.stderr)
    t.regex(refused.stderr, new RegExp(`without .*${file}.*job apply ${job} --undo`, 's'))
    t.is(applied.code, row.comesBack ? 125 : 0, applied.stderr)

    await swarm('job', 'apply', job, '--undo')
    const anew = await submit()
    t.is(anew.code, 0, anew.stderr)
    t.is(readFileSync(join(network.folderOf(name), 'all.txt'), 'utf8'), 'row 1\nrow 2\nrow 3\n')
  })

for (const row of backupRows.filter(({ sandbox, writer }) => sandbox === 'full' && writer === 0))
  test(`${NEEDS} ${row.title}: what it has is not sent again with the result`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    const { requester } = network
    const name = `sent-once-${row.workload}`
    const program = [
      '[ "${NODE_RANK:-0}" = 0 ] || exit 0',
      'for name in kept grown changed; do head -c 3000000 /dev/urandom > $name; done',
      'until [ -e /tmp/go ]; do sleep 0.2; done',
      'echo more >> grown; printf other | dd of=changed bs=1 seek=2000000 conv=notrunc',
      'cat kept grown changed | sha256sum > sum'
    ]
    await requester.write({ [`${name}/program.sh`]: program.join('\n') })
    await network.start(row, { name, command: 'sh program.sh', fields: {} })
    const { job } = await network.until(async () => (await network.jobs(name)).find(({ phase }) => phase === 'running'))
    await untilCopied(job, 9e6)
    await requester.ok('job', 'exec', job, '--rank=0', '--', 'touch', '/tmp/go')
    await requester.swarm('job', 'wait', job)
    const read = (file: string): Buffer => readFileSync(join(network.folderOf(name), file))
    const content = Buffer.concat(['kept', 'grown', 'changed'].map(read))
    t.is(String(read('sum')), `${createHash('sha256').update(content).digest('hex')}  -\n`)
    const downloads = network.events(requester).filter((line) => line.job === job && line.event === 'result:remainder')
    t.deepEqual(
      downloads.map((line) => Math.round(Number(line['sizeBytes']) / 1e6)),
      [3]
    )
  })

for (const row of backupRows.filter(({ workload, sandbox }) => workload === 'job' && sandbox === 'full'))
  test(`${NEEDS} ${row.title}: a checkpoint that a crash has cut is still there as it was backed up`, async (t) => {
    t.timeout(DOWNLOAD_MS)
    const { requester } = network
    const name = 'cut'
    const program = [
      'echo same > same.txt; head -c 3000000 /dev/urandom > last.ckpt',
      'until [ -e /tmp/go ]; do sleep 0.2; done',
      'exec 3> last.ckpt; echo cut >&3; echo halfway; sleep 600'
    ]
    await requester.write({ [`${name}/program.sh`]: program.join('\n') })
    await network.start(row, { name, command: 'sh program.sh', fields: {} })
    const { job } = await network.until(async () => (await network.jobs(name)).find(({ phase }) => phase === 'running'))
    await untilCopied(job, 3e6)
    await requester.ok('job', 'exec', job, '--', 'touch', '/tmp/go')
    await network.until(async () => (await network.log(job)).includes('halfway') || undefined)
    const provider = network.machine(providersOf(row)[0])
    await crash(provider)
    await restart(provider)

    const { stderr } = await requester.swarm('job', 'wait', job)
    t.regex(stderr, /swarm-last-backup\/ in the result has the last backup of last\.ckpt$/m)
    for (const flags of [[], ['--output=../copy']]) {
      const { stdout } = await requester.swarm('job', 'result', job, '--json', ...flags)
      const { folder } = (JSON.parse(stdout) as JobResult).providers[0]!
      t.is(statSync(join(folder, 'swarm-last-backup', 'last.ckpt')).size, 3_000_000)
    }
    await requester.swarm('job', 'apply', job, '--yes')
    t.deepEqual(globSync('**/last.ckpt', { cwd: network.folderOf(name), exclude: ['swarm-results'] }), ['last.ckpt'])
  })

/** The first copy may have only the folder of the lists. */
async function untilCopied(job: string, minBytes = 1): Promise<void> {
  const copies = () =>
    network.events(network.requester).filter((line) => line.job === job && line.event === 'storage:copied')
  const isWhole = (line: LogLine): boolean => Number(line['bytes']) >= minBytes
  await network.until(async () => copies().find(isWhole))
}

async function crash(provider: TestMachine): Promise<void> {
  const { pid } = await provider.json<{ pid: number }>('status')
  await output(provider.command(['sh', '-c', `kill -9 ${pid}`]))
}

/** A confined node's monitor needs a moment to exit. */
async function restart(provider: TestMachine): Promise<void> {
  await network.until(async () => (await provider.swarm('start', '--detach')).code === 0 || undefined)
}

/** Returns the files of the result by their names. Throws unless the job has failed. */
async function crashDuringJob(row: Placement, name: string, linkTarget = ''): Promise<Record<string, string>> {
  const { requester } = network
  const provider = network.machine(providersOf(row)[0])
  await requester.write({ 'program.sh': PROGRAM, 'notes.txt': 'sent\n', 'unchanged.txt': 'sent\n' })
  // The rows share a project, in which an applied backup would hold up the next job.
  const flags = [`--name=${name}`, `--output=../${name}`, '--ray=none', '--wait=5m', ...network.flagsOf(row)]
  await requester.ok('run', '-dy', ...flags, '--', 'sh', 'program.sh', linkTarget)
  const { job } = await network.until(async () => (await network.jobs(name)).find(({ phase }) => phase === 'running'))
  await network.until(async () => (await network.log(job)).includes('saved') || undefined)

  await crash(provider)
  await restart(provider)

  const { code, stderr } = await requester.swarm('job', 'wait', job)
  if (code !== 123) throw new Error(`the job ended with ${code}:\n${stderr}`)
  await network.until(
    async () => (await requester.swarm('job', 'result', job)).stderr.includes('the last writes') || undefined
  )
  const { stdout } = await requester.swarm('job', 'result', job, '--json')
  const { folder } = (JSON.parse(stdout) as JobResult).providers[0]!
  const paths = globSync('*.{pt,txt}', { cwd: folder, exclude: NOTES })
  return Object.fromEntries(paths.map((path) => [path, readFileSync(join(folder, path), 'utf8')]))
}
