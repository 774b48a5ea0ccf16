/**
 * Environments for a job's `--requirements`: they are resolved and built once, later runs find them, and errors name
 * the line.
 */
import { execFileSync } from 'node:child_process'
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import test from 'ava'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { makeIndex, writeSource } from './_wheels.ts'

const folder = mkdtempSync(join(tmpdir(), 'swarm-environment-'))
let stage: Stage

test.before(async () => {
  if (NEEDS.includes(':')) return
  const index = makeIndex(join(folder, 'wheels'), [
    { name: 'tiny_dep', version: '1.2', text: 'value = 7\n' },
    {
      name: 'tiny_top',
      version: '2.0',
      needs: ['tiny_dep>=1'],
      text: 'import tiny_dep\nvalue = tiny_dep.value * 6\n\n\ndef main():\n    print("script says", value)\n',
      script: 'tiny-say'
    },
    { name: 'tiny_old', version: '1.0', needs: ['numpy<2'], text: 'value = 1\n' },
    { name: 'tiny_more', version: '1.0', text: '' },
    { name: 'tiny_source', version: '1.0' },
    { name: 'tiny_app', version: '1.0', needs: ['tiny_conf'], text: '' },
    { name: 'tiny_conf', version: '1.0', text: '' },
    { name: 'tiny_conf', version: '2.0', needs: ['tiny_parser'], text: '' }
  ])
  writeSource(join(folder, 'tiny_parser-1.0'), 'tiny_parser', ['tiny_dep'])
  execFileSync('tar', ['-czf', 'wheels/tiny_parser-1.0.tar.gz', 'tiny_parser-1.0'], { cwd: folder })
  const env = (number: number): Record<string, string> => ({
    ...index,
    SWARM_ENVIRONMENTS_DIR: join(folder, 'environments'),
    ...(number === 2 ? { SWARM_BUILD: 'false' } : {})
  })
  stage = await Stage.up({ providers: 3, requesters: 1, seed: 41, env })
})
test.afterEach.always(async () => {
  await (stage as Stage | undefined)?.cleanUp()
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
  rmSync(folder, { recursive: true, force: true })
})

/** Imports a package of the environment in the program itself and in an actor on each member, and runs its script. */
const PROGRAM = `import os, subprocess, sys
import numpy, tiny_top
print("driver", tiny_top.value, tiny_top.__file__, numpy.__version__, flush=True)
print("compiled", os.path.exists(tiny_top.__cached__), flush=True)
print(subprocess.run(["tiny-say"], capture_output=True, text=True).stdout, flush=True)
import ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy


@ray.remote(num_cpus=0.1)
def there():
    import tiny_top
    return tiny_top.value, tiny_top.__file__


ray.init()
for node in ray.nodes():
    where = NodeAffinitySchedulingStrategy(node["NodeID"], soft=False)
    print("member", *ray.get(there.options(scheduling_strategy=where).remote()), flush=True)
try:
    open("/layer/evil", "w")
except OSError as error:
    print("env is", error.strerror)
`

function file(name: string, text: string): string {
  const path = join(folder, name)
  writeFileSync(path, text)
  return path
}

/** Runs a job on two nodes with these requirements. */
async function run(requirements: string, ...flags: string[]) {
  const program = ['--working-dir', stage.folder(PROGRAM), '--output', stage.output()]
  const what = ['--nodes', '2', '--cpus', '1', '--memory', '1GB', '--requirements', requirements, ...flags]
  const ended = await stage.swarm(stage.requester, 'run', ...what, ...program, '--json', '--', 'python', 'main.py')
  const result = JSON.parse(ended.stdout || '{}') as {
    job: string
    outcome?: { cause: string; detail: string }
    receipts?: unknown[]
    view?: { attempt: number; output: string }
    plan?: Array<{ name: string; startWaitMs: number }>
  }
  return { ...ended, ...result }
}

const eventsOf = (job: string, name: string) =>
  stage.providers.flatMap((node) => stage.history(node)).filter((line) => line.job === job && line.event === name)

it(`${NEEDS} packages and their scripts are available in the program and in actors on both members, and a second run finds them built`, async (t) => {
  const requirements = file('requirements.txt', '# one line\n-r top.txt\n')
  file('top.txt', 'tiny_top>=1   # brings tiny_dep\n')
  const plan = await run(requirements, '--dry-run')
  t.is(plan.code, 0, plan.stderr)
  t.deepEqual(
    plan.plan?.map(({ startWaitMs }) => startWaitMs),
    [60_000, 60_000],
    'two providers would build, which is estimated as a minute'
  )
  const first = await run(requirements)
  t.is(first.code, 0, first.stderr)
  const log = readFileSync(join(first.view?.output ?? '', 'log.txt'), 'utf8')
  t.regex(log, /^driver 42 \S+\/site-packages\/tiny_top\.py 2\.4\.6$/m)
  t.regex(log, /^compiled True$/m)
  t.regex(log, /^script says 42$/m)
  t.is(log.match(/^member 42 \S+\/site-packages\/tiny_top\.py$/gm)?.length, 2)
  t.regex(log, /^env is Read-only file system$/m)
  t.is(eventsOf(first.job, 'environment:resolving').length, 1, 'resolved once, by the lead')
  t.is(eventsOf(first.job, 'environment:building').length, 1, 'built once, for all nodes of this user')
  t.is(eventsOf(first.job, 'environment:ready').length, 2)
  const again = await run(requirements, '--dry-run')
  t.deepEqual(
    again.plan?.map(({ startWaitMs }) => startWaitMs),
    [0, 0]
  )
  const second = await run(requirements)
  t.is(second.code, 0, second.stderr)
  t.is(eventsOf(second.job, 'environment:building').length, 0)
  const pinned = eventsOf(first.job, 'environment:building')[0]?.['lock'] as string
  const lock = readFileSync(join(folder, 'environments', 'locks', pinned), 'utf8')
  const own = await run(file('pinned.txt', lock))
  t.is(own.code, 0, own.stderr)
  t.is(eventsOf(own.job, 'environment:resolving').length, 0, 'a file with pinned versions needs no resolving')
  t.is(eventsOf(own.job, 'environment:building').length, 0, 'and leads to the same environment')
  await stage.expectNothingLeft(t)
  await stage.checkHistory(t)
})

it(`${NEEDS} one more package is installed alone, bids expect that, and no job changes the shared files`, async (t) => {
  const program = `import tiny_dep
assert tiny_dep.value == 7
with open(tiny_dep.__file__, "r+") as source: source.write("value = 88")
open(tiny_dep.__cached__, "r+").truncate()`
  const edit = async (requirements: string): Promise<string> => {
    const flags = ['--ray', 'none', '--cpus', '1', '--memory', '1GB', '--requirements', requirements, '--json']
    const dirs = ['--working-dir', stage.folder(program), '--output', stage.output()]
    const { code, stdout, stderr } = await stage.swarm(
      stage.requester,
      'run',
      ...flags,
      ...dirs,
      '--',
      'python',
      'main.py'
    )
    t.is(code, 0, stderr)
    return (JSON.parse(stdout) as { job: string }).job
  }
  const waitMs = async (path: string): Promise<number> => Number((await run(path, '--dry-run')).plan?.[0]?.startWaitMs)
  await edit(file('one.txt', 'tiny_top>=1\n'))
  const more = file('more.txt', 'tiny_top>=1\ntiny_more\n')
  t.true((await waitMs(more)) < (await waitMs(file('unrelated.txt', 'tiny_more\n'))))
  const lines = eventsOf(await edit(more), 'environment:progress').map(({ line }) => line)
  t.deepEqual(lines, ['reusing 2 of 3 packages', 'installing packages, 1 of 1'])
})

it(`${NEEDS} each member builds a package that would hold back an indirect dependency, and caches only the wheels`, async (t) => {
  const dir = stage.folder(
    'import os, tiny_dep, tiny_parser\nprint("built by the job:", tiny_parser.builder == os.getuid())'
  )
  const output = stage.output()
  const flags = [
    '--nodes',
    '2',
    '--per-node',
    '--ray',
    'none',
    '--cpus',
    '1',
    '--memory',
    '1GB',
    '-C',
    dir,
    '--output',
    output
  ]
  const { code, stderr } = await stage.swarm(
    stage.requester,
    'run',
    ...flags,
    '--requirements',
    file('app.txt', 'tiny_app\n'),
    '--',
    'python',
    'main.py'
  )
  t.is(code, 0, stderr)
  t.is(readFileSync(join(output, 'log.txt'), 'utf8').match(/built by the job: True/g)?.length, 2)
  t.notDeepEqual(globSync(join(folder, 'environments/**/tiny_conf-2.0*')), [])
  t.deepEqual(globSync(join(folder, 'environments/**/tiny_parser*')), [])
  await stage.expectNothingLeft(t)
})

it(`${NEEDS} requirements that cannot be installed end the job in its first attempt, with their line and without a receipt`, async (t) => {
  const cases: Array<[string, string, RegExp]> = [
    ['missing.txt', 'tiny_dep\nnosuch==1\n', /line 2: 'nosuch==1': there is no such package/],
    ['source.txt', 'tiny_source\n', /tiny-source failed to build/],
    ['clash.txt', 'tiny_dep\ntiny_old\n', /numpy<2.*numpy==2\.4\.6/],
    ['constrained.txt', 'tiny_top\n-c older.txt\n', /older\.txt, line 2/]
  ]
  file('older.txt', '# an older one\ntiny_dep<1\n')
  for (const [name, text, message] of cases) {
    const { code, stderr, outcome, receipts, view } = await run(file(name, text))
    t.is(code, 122, stderr)
    t.is(outcome?.cause, 'environment-failed', stderr)
    t.regex(outcome?.detail ?? '', message)
    t.regex(stderr, message, 'the message is also on stderr')
    t.is(view?.attempt, 1)
    t.deepEqual(receipts, [])
    // The next job needs free providers.
    await stage.expectNothingLeft(t)
  }
  t.false(existsSync('/tmp/swarm-source-package-ran'), 'no code of a source package ran on the host')
  await stage.checkHistory(t)
})

it(`${NEEDS} wrong lines are refused before a job is offered, and the refusal counts providers that build none or have another Python`, async (t) => {
  const wrong = await run(file('wrong.txt', 'tiny_dep\n--find-links ./wheels\n'))
  t.is(wrong.code, 2, wrong.stderr)
  t.regex(wrong.stderr, /wrong\.txt: --find-links \.\/wheels is not a directory/)
  const all = await run(file('all.txt', 'tiny_dep\n'), '--nodes', '3')
  t.is(all.code, 121, all.stderr)
  t.regex(all.stderr, /1 × environment: does not install requirements/)
  const python = await run(file('python.txt', 'tiny_dep\n'), '--python', '3.99')
  t.is(python.code, 121, python.stderr)
  t.regex(python.stderr, /3 × versions: .*needs Python 3\.99, has 3\.\d+/)
})

/** A build backend that needs no packages, and writes to the project as real ones do. */
const BACKEND = `import os, socket, zipfile
def build_editable(folder, config_settings=None, metadata_directory=None):
    assert "BREAK" not in os.environ, "no compiler"
    assert "ONLY_LEAD" not in os.environ or socket.gethostbyname(socket.gethostname()) == socket.gethostbyname("rank0"), "no linker"
    os.makedirs("build/empty", exist_ok=True)
    os.makedirs("lib", exist_ok=True)
    for path in ("build/mine.o", "lib/mine.py", "rewritten.txt"):
        open(path, "w").write("def main(): print('script ran')")
    info = {"METADATA": "Metadata-Version: 2.1\\nName: mine\\nVersion: 3", "WHEEL": "Wheel-Version: 1.0\\nRoot-Is-Purelib: true",
            "entry_points.txt": "[console_scripts]\\nmy-script = mine:main", "RECORD": ""}
    with zipfile.ZipFile(folder + "/mine-3-py3-none-any.whl", "w") as wheel:
        wheel.writestr("mine.pth", os.path.abspath("lib"))
        for name, text in info.items(): wheel.writestr("mine-3.dist-info/" + name, text)
    return "mine-3-py3-none-any.whl"
`

it(`${NEEDS} the project is installed on every member, its build leaves no results, and a failed build stops the job`, async (t) => {
  const dir = stage.folder(`import importlib.metadata, subprocess, ray
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy as On
subprocess.run("my-script", check=True)
open("rewritten.txt", "w").write("result")
ray.init()
look = ray.remote(lambda: (__import__("mine").__file__, importlib.metadata.version("mine")))
for node in ray.nodes():
    print("member", *ray.get(look.options(scheduling_strategy=On(node["NodeID"], soft=False)).remote()))
`)
  writeFileSync(join(dir, 'backend.py'), BACKEND)
  const system = '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n'
  writeFileSync(join(dir, 'pyproject.toml'), `[project]\nname = "mine"\nversion = "3"\n${system}`)
  const start = async (output: string, ...words: string[]) =>
    await stage.swarm(stage.requester, 'run', '--cpus', '1', '--memory', '1GB', '-C', dir, '--output', output, ...words)
  const output = stage.output()
  const installed = await start(output, '--nodes', '2', '--', 'python', 'main.py')
  t.is(installed.code, 0, installed.stderr)
  const log = readFileSync(join(output, 'log.txt'), 'utf8')
  t.regex(log, /^script ran$/m)
  t.is(log.split('\n').filter((line) => line === `member ${dir}/lib/mine.py 3`).length, 2)
  t.deepEqual(
    globSync('*/*', { cwd: output }).map((path) => basename(path)),
    ['rewritten.txt']
  )
  const broken = await start(stage.output(), '--ray', 'none', '-e', 'BREAK=1', '--', 'python', '-c', 'pass')
  t.is(broken.code, 122, broken.stderr)
  t.regex(broken.stdout + broken.stderr, /the project itself is not installed[^]*no compiler/)
  for (const flags of [[], ['--per-node']]) {
    const words = [
      '--nodes',
      '2',
      '--ray',
      'none',
      '-e',
      `ONLY_LEAD=${flags.length}`,
      '--no-strict',
      '--json',
      ...flags
    ]
    const partly = await start(stage.output(), ...words, '--', 'python', '-c', 'pass')
    const { result } = JSON.parse(partly.stdout) as { result: { job: string; log: string } }
    t.regex(readFileSync(result.log, 'utf8'), /no linker/)
    const shown = await stage.swarm(stage.requester, 'job', 'show', result.job)
    for (const { stdout } of [partly, shown]) t.regex(stdout, /not installed: its build failed on rank 1 /)
  }
  await stage.expectNothingLeft(t)
})
