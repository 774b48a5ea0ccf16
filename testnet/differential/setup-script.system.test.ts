/** With `setup.py` beside `requirements.txt`, a job gets what pip installs from both, less what cannot be installed. */
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ExecutionContext } from 'ava'
import { execa } from 'execa'
import { downloadWheels } from '../../node/lease/environment/_downloads.ts'
import { type MadeWheel, makeWheels, serveIndex } from '../../node/lease/environment/_index.ts'
import { sitePackages } from '../../node/lease/environment/layer-names.ts'
import { projectFolder } from '../../node/lease/environment/project/_project.ts'
import type { ProjectOptions } from '../../node/lease/environment/project/packages.ts'
import { createRng } from '../../protocol/rng.ts'
import { environment, installedIn, it, NEEDS, swarmInstall } from './_installed.ts'
import { type Package, pick, randomPackages, wheelsOf } from './_python-projects.ts'
import { seeds } from './_seeds.ts'

interface Project {
  /** The lines of `requirements.txt`. */
  listed: string[]
  required: string[]
  /** The lines of the extra `small`, which the extra `large` includes. */
  small?: string[]
  python?: string
  isConfig?: boolean
  program?: string
}

async function buildTools(): Promise<MadeWheel[]> {
  const folder = await downloadWheels('setuptools\nwheel')
  return readdirSync(folder).map((file) => {
    const [name = '', version = ''] = file.split('-')
    const bytes = readFileSync(join(folder, file))
    const sha256 = createHash('sha256').update(bytes).digest('hex')
    return { name, version, file: join(folder, file), sha256, sizeBytes: bytes.length }
  })
}

function filesOf({ listed, required, small = [], python = '>=3.8', isConfig, program = 'import pickle' }: Project) {
  const lines = (some: string[]): string => some.map((line) => `\n  ${line}`).join('')
  const config = `[options]\ninstall_requires =${lines(required)}\n[options.extras_require]\nsmall =${lines(small)}\nlarge = study[small]\n`
  const extras = JSON.stringify({ small, large: ['study[small]'] })
  const computed = isConfig ? '' : `, install_requires=[] + ${JSON.stringify(required)}, extras_require=${extras}`
  return {
    ...(listed.length > 0 && { 'requirements.txt': listed.join('\n') }),
    ...(isConfig && { 'setup.cfg': config }),
    'setup.py': `from setuptools import setup\nsetup(name="study", version="1", packages=["study"], python_requires="" + "${python}", package_data={"": ["*.bin"]}${computed})\n`,
    'study/__init__.py': '',
    'study/data.bin': '',
    'main.py': program
  }
}

/** An index with these packages, and both ways to install a project from it. */
async function installers(t: ExecutionContext, packages: readonly Package[]) {
  const root = projectFolder(t, {})
  const wheels = makeWheels(join(root, 'public'), wheelsOf(packages, 'public'))
  const { settings, close } = await serveIndex([...wheels, ...(await buildTools())])
  t.teardown(close)
  const env = { PATH: process.env['PATH'] ?? '', HOME: root, ...settings }
  return {
    /** The index has neither the package nor the file. */
    badLines: ['yak', 'yak[wool]>=3', `yak @ ${settings.PIP_INDEX_URL}/yak-1.0-py3-none-any.whl`],
    async pip(project: Project) {
      const cwd = projectFolder(t, filesOf(project))
      const venv = projectFolder(t, {})
      await execa(environment!.python, ['-m', 'venv', '--without-pip', venv])
      const options = { cwd, env: { ...env, PIP_CONFIG_FILE: '/dev/null' }, extendEnv: false }
      await execa(
        environment!.python,
        ['-m', 'pip', '--python', venv, 'install', '-r', 'requirements.txt', '.'],
        options
      )
      const { study: _, ...installed } = installedIn(join(venv, sitePackages(environment!)))
      return installed
    },
    swarm: async (project: Project, options: ProjectOptions = {}) =>
      (await swarmInstall(root, projectFolder(t, filesOf(project)), options, settings, env)).installed
  }
}

it(`${NEEDS} setup.py beside requirements.txt installs what pip does, and a bad line in either costs only its package`, async (t) => {
  for (const seed of seeds(t, [1, 2])) {
    const rng = createRng(seed)
    const packages = randomPackages(rng)
    const linesOf = (...parts: Array<Package['part']>): string[] =>
      packages.flatMap(({ name, part, clause }) => (parts.includes(part) ? `${name}${clause}` : []))
    // `requirements.txt` also names a package of which `setup.py` has the range.
    const project = {
      listed: ['ant', ...linesOf('tools', 'dev')],
      required: linesOf('main', 'large'),
      small: linesOf('small'),
      isConfig: seed % 2 === 0
    }
    const { badLines, pip, swarm } = await installers(t, packages)
    const expected = await pip(project)
    const bad = badLines[seed % badLines.length] ?? ''
    const forms = [
      project,
      { ...project, listed: [...project.listed, pick(rng, badLines)] },
      { ...project, required: [bad, ...project.required] }
    ]
    for (const form of forms) t.deepEqual(await swarm(form), expected, JSON.stringify({ seed, form }))
  }
})

const plain = (name: string, needs: string[] = []): Package => ({
  name,
  needs,
  origin: 'public',
  part: 'main',
  clause: ''
})
const FEW = [plain('ant'), plain('bee'), plain('cat', ['yak']), plain('dog', ['study'])]

it(`${NEEDS} the ranges of setup.py and of its extras outlast its bad entries, and yield only to a pin`, async (t) => {
  const { swarm } = await installers(t, FEW)
  const alone = { listed: [], required: ['ant<2', 'cat'], small: ['bee<2'], program: 'import ant' }
  t.deepEqual(await swarm(alone, { extras: ['large'] }), { ant: '1.0 public', bee: '1.0 public' })
  t.deepEqual(await swarm({ listed: ['ant==1.0', 'dog'], required: ['ant>=2', 'bee<2'] }), {
    ant: '1.0 public',
    bee: '1.0 public',
    dog: '2.0 public'
  })
})

it(`${NEEDS} a project that is needed or named fails with its bad entry, or with the Python that it computes`, async (t) => {
  const { swarm } = await installers(t, FEW)
  const project = { listed: [], required: ['ant', 'yak'] }
  await t.throwsAsync(swarm({ ...project, program: 'import yak' }), { message: /the program needs yak, / })
  await t.throwsAsync(swarm(project, { added: ['.'] }), { message: /study cannot be installed.*yak/s })
  await t.throwsAsync(swarm({ listed: [], required: ['ant'], python: '>=3.14', program: 'import ant' }), {
    message: /requires Python >=3\.14: use --python 3\.14/
  })
})
