/**
 * Each feature gives the same result in process sandboxes as in the full sandbox. Jobs have their own uid on `box`, and
 * the owner's on `lab`. A feature runs on both if that matters to it, and on `full` if no other file checks it there.
 */
import { spawn } from 'node:child_process'
import { appendFileSync, existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import { RATTLER } from '../../node/lease/environment/standalone.ts'
import { clientPath } from '../../node/python/_client-path.ts'
import { makeChannel, pythonPackages } from '../local/_conda.ts'
import { WEIGHTS } from '../local/_hub-models.ts'
import { Running } from '../local/_running.ts'
import { TASKS_ON_ALL_NODES } from '../local/_unguessable.ts'
import { makeIndex, writeSource } from '../local/_wheels.ts'
import { NEEDS, test } from './_test.ts'
import { output, run } from './command.ts'
import type { TestMachine } from './machine.ts'
import { Site, missingSitePrerequisites } from './site.ts'

const PLAIN = ['--ray', 'none', '--memory', '700MB']
const servers: Running[] = []
let site: Site | undefined
let desk: TestMachine
let lab: TestMachine
let projects = 0

const start = ([program = '', ...args]: string[]): Running => new Running(spawn(program, args))

async function serve(file: string, ...args: string[]): Promise<void> {
  const server = start([process.execPath, join(import.meta.dirname, '../local', file), ...args])
  servers.push(server)
  await server.waitFor('stdout', /ready/)
}

ava.before(async (t) => {
  if (missingSitePrerequisites().length > 0) return
  t.timeout(15 * 60_000)
  site = new Site()
  const wheels = join(site.folder, 'wheels')
  const index = makeIndex(wheels, [
    { name: 'tiny', version: '1', text: 'def main(): print("tiny")', script: 'tiny' },
    { name: 'later', version: '1', text: 'value = 7' }
  ])
  const wanted = [RATTLER.split(' ')[0]!, 'tensorboardX==2.6.4', 'mpich==4.3.2']
  await output(['python3', '-m', 'pip', 'download', '--no-deps', '-d', wheels, ...wanted])
  const minor = await output(['/usr/bin/python3', '-c', 'import sysconfig; print(sysconfig.get_python_version())'])
  makeChannel(join(site.folder, 'conda'), pythonPackages(minor.trim()))
  const hubPort = site.ports.take()
  const condaPort = site.ports.take()
  await serve('_hub-main.ts', String(hubPort))
  await serve('_folder-main.ts', String(condaPort), join(site.folder, 'conda'))
  const env = {
    ...index,
    SWARM_MODEL_HUB: `http://127.0.0.1:${hubPort}`,
    SWARM_CONDA_MIRROR: `http://127.0.0.1:${condaPort}`
  }
  const weaker = { env: { ...env, SWARM_SANDBOX: 'process' } }
  desk = await (await site.root('desk', { env: { ...env, SWARM_OFFER: 'false' } })).start()
  lab = await site.user('lab', weaker)
  const box = await site.container('box', weaker, ['--mount', `type=bind,src=${wheels},dst=${wheels},options=rbind:ro`])
  const full = await site.root('full', { env: { ...env, SWARM_ENVIRONMENTS_DIR: join(site.folder, 'layers') } })
  for (const machine of [full, box, lab]) await (await machine.start()).invite(desk)
})
ava.after.always(async () => {
  for (const { child } of servers) child.kill()
  await site?.close()
})

/** A directory of the requester, whose jobs go to the providers in `only`. */
async function projectOf(only: string, files: Record<string, string>) {
  const name = `p${++projects}`
  await desk.write(Object.fromEntries(Object.entries(files).map(([path, text]) => [`${name}/${path}`, text])))
  const dir = join(desk.place.project, name)
  const results = `${dir}-results`
  const command = (...argv: string[]): string[] => desk.command(['env', '-C', dir, ...argv])
  const swarm = (...args: string[]): Promise<string> => output(command('swarm', ...args))
  const submit = ['run', '-y', '--only', only, '--name', name, '--output', results, '--max-time', '5m']
  return {
    name,
    only,
    dir,
    command,
    swarm,
    submit,
    job: (...args: string[]) => swarm(...submit, ...args),
    /** The names and contents of the returned `.out` files. */
    returned: () =>
      readdirSync(results, { recursive: true, withFileTypes: true })
        .filter((file) => file.name.endsWith('.out'))
        .map((file) => `${file.name}=${readFileSync(join(file.parentPath, file.name), 'utf8').trim()}`)
        .toSorted()
  }
}
type Project = Awaited<ReturnType<typeof projectOf>>

function feature(
  title: string,
  places: string[],
  files: Record<string, string>,
  check: (t: ExecutionContext, project: Project) => Promise<void>
): void {
  for (const only of places)
    test(`${NEEDS} ${title} on ${only}`, async (t) => {
      const project = await projectOf(only, files)
      t.teardown(() => desk.swarm('job', 'stop', project.name))
      await check(t, project)
    })
}

feature(
  'requirements, sources, the project, setup and results',
  ['full', 'box', 'lab'],
  {
    'requirements.txt': 'tiny\n./part\n',
    'same.out': 'uploaded',
    'edited.out': 'a',
    'main.sh': `tiny > $SWARM_OUTPUT/script.out; echo b >> edited.out; mkdir -p ~/.cache/x
env -i "$(command -v python)" -I -c 'import swarm, tiny, later, built, own; print(later.value)' > imports.out
cat setup.out $TMPDIR/left > read.out`
  },
  async (t, { dir, job, returned }) => {
    writeSource(join(dir, 'part'), 'built')
    writeSource(dir, 'own')
    appendFileSync(join(dir, 'pyproject.toml'), '[project]\nname = "own"\nversion = "1.0"\n')
    const setup = 'pip install later; printf s > setup.out; echo t > $TMPDIR/left'
    await job(...PLAIN, '--setup', setup, '--', 'sh', '-e', 'main.sh')
    t.deepEqual(returned(), ['edited.out=ab', 'imports.out=7', 'read.out=st', 'script.out=tiny'])
  }
)

feature(
  'datasets, models, scalars and mpirun',
  ['box'],
  {
    'set/a': 'data',
    'main.py': `import os, subprocess, tensorboardX
data = os.environ["SWARM_DATA"]
assert subprocess.check_output(["find", data, "-name", "a"], text=True) == data + "/set/a\\n"
with tensorboardX.SummaryWriter("runs/a") as writer: writer.add_scalar("loss", 0.625, 1)
ranks = subprocess.check_output(["mpirun", "-n", "2", "printenv", "PMI_RANK"], text=True).split()
print(open(data + "/set/a").read(), os.path.getsize(data + "/model/model.safetensors"), *sorted(ranks))`
  },
  async (t, { name, job, swarm }) => {
    const data = ['--data', 'set=./set', '--data', 'model=hf:owner/tiny']
    const packages = ['--requirements', 'none', '--setup', 'pip install -q tensorboardX mpich']
    t.regex(
      await job(...PLAIN, ...data, ...packages, '--', 'python', 'main.py'),
      new RegExp(`data ${WEIGHTS.length} 0 1`)
    )
    t.regex(await swarm('job', 'show', name), /loss\W+0\.625/)
  }
)

feature(
  'exec, ssh, copy, ports and a breakpoint',
  ['box', 'lab'],
  {
    note: 'hello',
    'main.py': `import http.server as h, threading
threading.Thread(target=h.HTTPServer(("127.0.0.1", 8000), h.SimpleHTTPRequestHandler).serve_forever, daemon=True).start()
x = 1
print("waiting")
breakpoint()
print("x is", x)`
  },
  async (t, { name, dir, command, submit, swarm }) => {
    const running = start(command('swarm', ...submit, ...PLAIN, '--', 'python', 'main.py'))
    await running.waitFor('stdout', /waiting/)
    await swarm('job', 'copy', 'note', `${name}:/work/sent`)
    t.is(await swarm('job', 'exec', name, '--', 'cat', 'sent'), 'hello')
    await swarm('ssh', name, '--', 'echo ssh > $SWARM_OUTPUT/made')
    await swarm('job', 'copy', `${name}:$SWARM_OUTPUT/made`, 'back')
    t.is(readFileSync(join(dir, 'back'), 'utf8'), 'ssh\n')
    const port = String(site?.ports.take())
    const forward = start(command('sh', '-c', `exec swarm job forward ${name} ${port}:8000 2>&1`))
    t.teardown(() => forward.child.kill())
    await forward.waitFor('stdout', new RegExp(port))
    t.is(await (await fetch(`http://127.0.0.1:${port}/note`)).text(), 'hello')
    await output(command('sh', '-c', `printf 'x = 5\\nc\\n' | swarm job debug ${name}`))
    t.regex((await running.ended).stdout, /x is 5/)
  }
)

feature('a service', ['lab'], { health: 'ok', note: 'served' }, async (t, { name, only, swarm }) => {
  t.teardown(() => desk.swarm('serve', 'stop', name))
  await swarm('serve', '--name', name, '--only', only, ...PLAIN, '--', 'python', '-m', 'http.server', '8000')
  const { address, key } = JSON.parse(await swarm('serve', 'list', '--json')) as { address: string; key: string }
  const answer = await fetch(new URL(`/${name}/note`, address), { headers: { authorization: `Bearer ${key}` } })
  t.is(await answer.text(), 'served')
})

feature(
  'a map and a call',
  ['box'],
  {
    note: 'a',
    'call.py': `import pathlib, swarm, sys
@swarm.job(only=sys.argv[1], memory="700MB", ray="none")
def read(path): return path.read_text() + pathlib.Path(__file__).with_name("note").read_text(), path
path = pathlib.Path("note").resolve()
print(read(path) == ("aa", path))`
  },
  async (t, { name, only, command, swarm }) => {
    // Each piece begins with the uploaded files.
    t.is(
      await swarm('map', '-y', '--name', name, '--only', only, '1..3', '--', 'sh', '-c', 'echo {} >> note; cat note'),
      'a1\na2\na3\n'
    )
    t.is(await output(command(`PYTHONPATH=${await clientPath()}`, 'python3', 'call.py', only)), 'True\n')
  }
)

feature(
  'task files',
  ['full', 'lab'],
  {
    note: 'read',
    'sky.yaml': 'workdir: .\nrun: cat ~/sky_workdir/note note\n',
    'job.sbatch': '#!/bin/sh\n#SBATCH --ntasks=1\nsrun cat $PWD/note\n'
  },
  async (t, { only, swarm }) => {
    t.regex(await swarm('run', '-y', '--only', only, 'sky.yaml'), /readread/)
    t.regex(await swarm('run', '-y', '--only', only, 'job.sbatch'), /read/)
  }
)

feature(
  "a dev session that leaves the owner's programs alone",
  ['full', 'box', 'lab'],
  { note: 'old' },
  async (t, { name, only, dir, swarm }) => {
    const owners = start(lab.command(['sleep', '600']))
    t.teardown(() => owners.child.kill())
    await swarm(
      'dev',
      '-y',
      '--name',
      name,
      '--only',
      only,
      '--',
      'sh',
      '-c',
      'setsid sleep 599 > /dev/null 2>&1 & sleep 1'
    )
    await desk.write({ [`${name}/note`]: 'new' })
    const [text, work] = (await swarm('dev', '--name', name, '--', 'sh', '-c', 'echo $(cat note) $PWD'))
      .trim()
      .split(' ')
    t.is(text, 'new')
    const status = JSON.parse(await swarm('dev', 'status', '--name', name, '--json')) as {
      programs: string[]
      vscode: string
    }
    t.deepEqual(status.programs, ['sleep 599'])
    // The full sandbox has the files at the project's own path too, and starts programs there.
    t.deepEqual([work, status.vscode.split(' ').at(-1)], only === 'full' ? [dir, '/work'] : [work, work])
    await swarm('dev', 'stop', '--name', name)
    t.is(owners.child.signalCode, null)
  }
)

feature(
  "a write below another sandbox's root fails or is returned",
  ['full', 'box', 'lab'],
  {
    'main.sh': 'to=/var/tmp/swarm-0123456789/ray/output; mkdir -p $to && echo kept > $to/a.out'
  },
  async (t, { command, submit, returned }) => {
    const { code, stdout, stderr } = await run(command('swarm', ...submit, ...PLAIN, '--', 'sh', 'main.sh'))
    if (code === 0) t.deepEqual(returned(), ['a.out=kept'])
    else t.regex(stdout + stderr, /Permission denied/)
    t.false(existsSync('/var/tmp/swarm-0123456789'))
  }
)

const ON_EACH_NODE = {
  'scripts/helper.py': 'value = 1',
  'lib/extra.py': 'value = 2',
  'scripts/main.py': `import glob, os, ray, sys
from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy as On
@ray.remote
def task(driver, large):
    import extra, helper
    try: assert glob.glob(driver + "/lib/*.py")
    except RuntimeError as error: assert "--isolation paths" in str(error)
    with open(os.environ["SWARM_OUTPUT"] + "/task.out", "w") as file:
        print(helper.value, extra.value, len(large), sys.prefix.endswith("/conda"), file=file)
ray.init()
large = ray.put(bytes(70_000_000))
for node in ray.nodes(): ray.get(task.options(scheduling_strategy=On(node["NodeID"], False)).remote(os.getcwd(), large))`
}

for (const hasConda of [false, true])
  feature(
    `Ray ${hasConda ? 'with' : 'without'} conda`,
    hasConda ? ['lab', 'full,lab'] : ['box', 'box,lab'],
    {
      ...ON_EACH_NODE,
      ...(hasConda && { 'environment.yml': 'channels: [conda-forge]\ndependencies: [python, pip]\n' })
    },
    async (t, { only, job, returned }) => {
      const members = only.split(',')
      const flags = ['--nodes', String(members.length), '--memory', '2GB', '--env', 'PYTHONPATH=/work/lib']
      await job(...flags, '--requirements', hasConda ? 'environment.yml' : 'none', '--', 'python', 'scripts/main.py')
      t.deepEqual(
        returned(),
        members.map(() => `task.out=1 2 70000000 ${hasConda ? 'True' : 'False'}`)
      )
    }
  )

feature(
  'Ray on demand',
  ['lab', 'box,lab', 'full,lab'],
  { 'main.py': TASKS_ON_ALL_NODES },
  async (t, { only, job }) => {
    const nodes = only.split(',').length
    const said = await job('--nodes', String(nodes), '--memory', '2GB', '--per-node', '--', 'python', 'main.py')
    t.regex(said, new RegExp(`started before: False\n.*nodes: ${nodes}$`, 'ms'))
  }
)

feature(
  'a checkpoint moves with its job',
  ['box,lab', 'full,lab'],
  {
    'main.sh': `[ ! -e step.out ] || exec cp latest resumed.out
echo 1 > step.out; echo 2 > $SWARM_OUTPUT/model.out; ln -s $SWARM_OUTPUT/model.out latest; echo saved; exec sleep 200`
  },
  async (t, { name, command, submit, swarm, returned }) => {
    const running = start(command('swarm', ...submit, ...PLAIN, '--min-nodes', '1', '--', 'sh', 'main.sh'))
    await running.waitFor('stdout', /saved/)
    await running.waitFor('stderr', /program runs on \w+ /)
    await swarm('job', 'replace', '--now', name, /program runs on (\w+)/.exec(running.stderr)![1]!)
    t.like(await running.ended, { code: 0 })
    t.deepEqual(returned(), ['model.out=2', 'resumed.out=2', 'step.out=1'])
  }
)
