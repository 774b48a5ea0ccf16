/** `@swarm.job` and `swarm.map` on generated functions and values equal the local calls, with real nodes. */
import { join } from 'node:path'
import { execa } from 'execa'
import { COMMANDS_FOLDER } from '../../node/core/installation.ts'
import { writeFiles } from '../../node/python/_call-node.ts'
import { clientPath } from '../../node/python/_client-path.ts'
import { stage } from '../local/_shared-stage.ts'
import { NEEDS, test as it } from '../local/_stage.ts'
import { inNamespace, testnetEnvironment } from '../local/process.ts'
import { generateProject } from './_call-project.ts'
import { seeds } from './_seeds.ts'

async function python(cwd: string, ...args: string[]) {
  const [file = '', ...rest] = inNamespace(stage.requester.namespace, ['python3', ...args])
  const env = testnetEnvironment({
    ...stage.requester.env,
    // With a confined node, the client grants directories through the CLI.
    PATH: `${COMMANDS_FOLDER}:${process.env['PATH']}`,
    PYTHONPATH: await clientPath(),
    PYTHONDONTWRITEBYTECODE: '1'
  })
  return await execa(file, rest, { cwd, env, extendEnv: false, reject: false })
}

it(`${NEEDS} remote calls and maps give what local ones give`, async (t) => {
  for (const seed of seeds(t, [5])) {
    const cwd = join(stage.output(), 'project')
    writeFiles(cwd, generateProject(seed, { calls: 1, hasMap: true, hasNumpy: false }))
    const local = await python(cwd, 'main.py', 'local')
    t.is(local.exitCode, 0, local.stderr)
    const remote = await python(cwd, 'main.py', 'swarm')
    t.is(remote.exitCode, 0, remote.stderr)
    t.deepEqual(remote.stdout.split('\n'), local.stdout.split('\n'), remote.stderr)
    t.notRegex(remote.stderr, /a different value|cannot be sent/)
  }
})

it(`${NEEDS} files of a map keep their paths, maps can share a folder, and a new process finds a result that was returned already`, async (t) => {
  const cwd = join(stage.output(), 'project')
  const { 'jobs.py': jobs = '' } = generateProject(1, { calls: 0, hasMap: false, hasNumpy: false })
  writeFiles(cwd, { 'jobs.py': jobs, 'in/a b.txt': 'A' })
  const map = `import jobs, pathlib, swarm
files = [pathlib.Path("in/a b.txt"), pathlib.Path("in/a b.txt").resolve()]
print(list(swarm.map(lambda file: (file, file.read_text()), files, output="out", **jobs.NEEDS)) == [(file, "A") for file in files])
print(list(swarm.map(abs, [-1, -2], output="out", **jobs.NEEDS)))`
  const mapped = await python(cwd, '-c', map)
  t.is(mapped.stdout, 'True\n[1, 2]', mapped.stderr)
  const first = await python(cwd, '-c', 'import jobs; print(jobs.job(divmod)(7, 2))')
  t.is(first.stdout, '(3, 1)', first.stderr)
  const again = await python(cwd, '-c', 'import swarm; print(swarm.find(swarm.jobs()[0].id).result())')
  t.is(again.stdout, '(3, 1)', again.stderr)
})
