/** Files in a job's home directory and in `/tmp` return, or with `--no-in-place` are named. */
import { mkdirSync, readdirSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { stage } from '../local/_shared-stage.ts'
import { NEEDS, test as it } from '../local/_stage.ts'

const FLAGS = ['--memory', '400MB', '--ray', 'none']

/** Writes to both, and waits. It ends if it finds its files. */
const PROGRAM = `import os, pathlib, sys, time
files = [pathlib.Path.home() / "runs/state", pathlib.Path("/tmp/rows")]
if all(file.exists() for file in files): sys.exit(print("resumed"))
for file in files:
    file.parent.mkdir(exist_ok=True)
    file.write_text(file.name)
print("written")
time.sleep(float(sys.argv[1]))
`

it(`${NEEDS} with --no-in-place they are named, and the result has no further file`, async (t) => {
  const output = stage.output()
  const flags = [...FLAGS, '--no-in-place', '--output', output, '--working-dir', stage.folder(PROGRAM)]
  const { code, stderr } = await stage.swarm(stage.requester, 'run', ...flags, '--', 'python', 'main.py', '0')
  t.is(code, 0, stderr)
  t.regex(stderr, /written outside the results: \S+ ~\/runs \(5 B\), \/tmp\/rows \(4 B\)\n.*--in-place/)
  t.deepEqual(filesIn(output), [])
})

it(`${NEEDS} they are restored on another provider, and arrive once`, async (t) => {
  const { requester } = stage
  const output = stage.output()
  const home = stage.output()
  mkdirSync(home, { recursive: true })
  const flags = [...FLAGS, '--min-nodes', '1', '--output', output]
  const args = ['run', ...flags, '--', 'python', 'main.py', '600']
  const running = stage.start(requester, args, stage.folder(PROGRAM), { HOME: home })
  const job = await running.job()
  await running.waitFor('stdout', /written/)
  const [{ name = '' } = {}] = (await stage.view(requester, job)).members
  await stage.event(
    stage.providers.find((provider) => provider.name === name)!,
    (event) => event.event === 'saving:saved' && event.job === job && event['files'] === 2,
    'the backup of both files'
  )
  const replaced = await stage.swarm(requester, 'job', 'replace', job, name, '--now')
  t.is(replaced.code, 0, replaced.stderr)
  await running.waitFor('stdout', /resumed|from the beginning|none of its files/)
  t.regex(running.stdout, /resumed/)
  t.is((await running.ended).code, 0, running.stderr)
  t.deepEqual(filesIn(output), ['swarm-home/runs/state: state', 'swarm-tmp/rows: rows'])
})

it(`${NEEDS} a job that loses one of two members goes on with them`, async (t) => {
  const { requester } = stage
  const output = stage.output()
  const home = stage.output()
  mkdirSync(home, { recursive: true })
  const flags = [...FLAGS, '--nodes', '2', '--per-node', '--shared', 'none', '--min-nodes', '1', '--output', output]
  const args = ['run', ...flags, '--', 'python', 'main.py', '600']
  const running = stage.start(requester, args, stage.folder(PROGRAM), { HOME: home })
  const job = await running.job()
  for (const provider of stage.providers)
    await stage.event(
      provider,
      (event) => event.event === 'saving:saved' && event.job === job && event['files'] === 2,
      'the backup of both files'
    )
  const [first] = (await stage.view(requester, job)).members
  await stage.testnet.stop(stage.byPeer(first?.peer))
  await running.waitFor('stdout', /resumed|from the beginning|none of its files/)
  t.regex(running.stdout, /resumed/)
  t.is((await running.ended).code, 0, running.stderr)
  t.deepEqual(filesIn(output), ['swarm-home/runs/state: state', 'swarm-tmp/rows: rows'])
})

it(`${NEEDS} a task and what Ray's job API starts write to the user's home`, async (t) => {
  const program = `import os, pathlib, subprocess, ray
ray.get(ray.remote(lambda: (pathlib.Path.home() / "task").write_text(os.getcwd())).remote())
subprocess.run(["ray", "job", "submit", "--", "sh", "-c", 'printf %s "$(pwd -P)" > ~/submitted'], check=True)
`
  const output = stage.output()
  const home = stage.output()
  const project = stage.folder(program)
  mkdirSync(home, { recursive: true })
  const args = ['run', '--memory', '1500MB', '--output', output, '--', 'python', 'main.py']
  const running = stage.start(stage.requester, args, project, { HOME: home })
  t.is((await running.ended).code, 0, running.stdout + running.stderr)
  t.deepEqual(filesIn(output), [`swarm-home/submitted: ${project}`, `swarm-home/task: ${project}`])
})

const PIECE = `import pathlib, sys, swarm
def work(word):
    download = pathlib.Path.home() / "download"
    if not download.exists(): download.write_text("once")
    (pathlib.Path.home() / f"model-{word}").write_text(word)
    pathlib.Path("/tmp/rows").write_text(word)
    tried = pathlib.Path.home() / ".cache/tried"
    if sys.argv[2:] and not tried.exists():
        tried.parent.mkdir(exist_ok=True)
        tried.touch()
        sys.exit(1)
if sys.argv[1:]: work(sys.argv[1])
else:
    for piece in swarm.pieces(): work(piece.word); piece.done()
    (pathlib.Path.home() / ".telemetry").write_text("after the loop")
`
const OF_PIECES = [
  'piece-2/swarm-tmp/rows: 2',
  'swarm-home/download: once',
  'swarm-home/model-1: 1',
  'swarm-home/model-2: 2',
  'swarm-tmp/rows: 1'
]

for (const [what, flags, args, expected] of [
  ["a map's pieces return them", [], ['{}'], OF_PIECES],
  ["a map returns what only a piece's failed try wrote", [], ['{}', 'flaky'], undefined],
  ["a map's loop returns them", [], [], OF_PIECES],
  ['with --no-in-place a map returns none', ['--no-in-place'], ['{}'], []]
] as const)
  it(`${NEEDS} ${what}`, async (t) => {
    const output = stage.output()
    const home = stage.output()
    mkdirSync(home, { recursive: true })
    // Without --memory, a provider runs one worker.
    const only = ['--only', stage.peerOf(stage.providers[0]!), '--name', basename(output), ...flags]
    const command = ['map', '1..2', '--ray', 'none', ...only, '--output', output, '--', 'python', 'main.py', ...args]
    const { code, stderr } = await stage.start(stage.requester, command, stage.folder(PIECE), { HOME: home }).ended
    t.is(code, 0, stderr)
    if (expected === undefined) t.true(filesIn(output).includes('swarm-home/download: once'), stderr)
    else t.deepEqual(filesIn(output), [...expected], stderr)
  })

/** The path and content of each file that any provider has returned. */
function filesIn(output: string): string[] {
  return readdirSync(output, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.parentPath !== output)
    .map(({ parentPath, name }) => join(parentPath, name))
    .map((file) => `${file.slice(file.indexOf('/', output.length + 1) + 1)}: ${readFileSync(file, 'utf8')}`)
    .sort()
}
