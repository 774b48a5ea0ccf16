/** From a project's files to the differences, in a venv whose packages the test chooses. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import { downloadPackages } from '../../../lease/environment/_downloads.ts'
import { differencesOf, Findings } from '../../../lease/environment/check/findings.ts'
import { projectFolder } from '../../../lease/environment/project/_project.ts'
import { venvFiles } from '../../../lease/environment/project/local/_environment.ts'
import { withProject } from './packages.ts'
import { readSubmission, type RunFlags } from './submission.ts'

const CHECK = fileURLToPath(new URL('../../../python/_swarm_check.py', import.meta.url))
const PYTHON = execFileSync('python3', ['-c', 'import platform; print(platform.python_version(), end="")']).toString()
const MINOR = PYTHON.replace(/\.\d+$/, '')

interface Row {
  files: Record<string, string>
  flags?: RunFlags
  /** `NAME VERSION`, then further lines of its metadata. `@ URL` says where it is from, and `@ .` is the project. */
  installed: string[][]
  differences: string[]
  /** What is reported, but stops no job. */
  notes?: string[]
}

const pyproject = (dependencies: string[], more = ''): string =>
  `[project]\nname = "demo"\nversion = "1"\ndependencies = ${JSON.stringify(dependencies)}\n${more}`
const SETUP_PY = 'from setuptools import setup\nsetup(name="demo", install_requires=compute())\n'
const UV_LOCK = `version = 1
[[package]]
name = "demo"
version = "1"
source = { virtual = "." }
dependencies = [{ name = "rich" }]
[[package]]
name = "rich"
version = "13.0"
source = { registry = "https://pypi.org/simple" }
dependencies = [{ name = "mdurl" }]
[[package]]
name = "mdurl"
version = "0.1"
source = { registry = "https://pypi.org/simple" }
`

/** @param releases each as `NAME VERSION` */
function localVenv(...releases: string[]): Record<string, string> {
  const installed = releases.map((each) => each.split(' ')).map(([name = '', version = '']) => ({ name, version }))
  return venvFiles('.venv', installed, MINOR)
}

const ROWS: Record<string, Row> = {
  'requirements.txt, with the files that it includes': {
    files: { 'requirements.txt': 'Rich==13.0\n-r more.txt', 'more.txt': 'py_yaml>=6\ntqdm' },
    installed: [['rich 13.1'], ['Py.YAML 6.0']],
    differences: ['rich 13.1 instead of rich==13.0 (requirements.txt)', 'no tqdm (requirements.txt)']
  },
  'pre-releases, post-releases and builds': {
    files: { 'requirements.txt': 'rich>=2.0\na==2.0\nb>=1.9\nc==2.0\nd==2.0+cpu' },
    installed: [['rich 2.0rc1'], ['a 2.0.post1'], ['b 2.0rc1'], ['c 2.0+cpu'], ['d 2.0+cu126']],
    differences: [
      'rich 2.0rc1 instead of rich>=2.0 (requirements.txt)',
      'a 2.0.post1 instead of a==2.0 (requirements.txt)',
      'd 2.0+cu126 instead of d==2.0+cpu (requirements.txt)'
    ]
  },
  "markers, which the job's Python decides": {
    files: {
      'requirements.txt': `rich\na; python_version == "${MINOR}"\nb; python_version != "${MINOR}"\nc; os_name == "nt"`
    },
    installed: [['rich 1']],
    differences: ['no a (requirements.txt)']
  },
  'the packages of an extra': {
    files: { 'requirements.txt': 'rich[socks]' },
    installed: [['rich 1', 'Requires-Dist: pysocks; extra == "socks"', 'Requires-Dist: b; extra == "other"']],
    differences: ['no pysocks (rich[socks] in requirements.txt)']
  },
  'constraints, only for packages that are required': {
    files: { 'requirements.txt': 'rich\n-c limits.txt', 'limits.txt': 'mdurl<1\nprotobuf<5\nabsent<1' },
    installed: [['rich 1', 'Requires-Dist: mdurl'], ['mdurl 2'], ['protobuf 7']],
    differences: ['mdurl 2 instead of mdurl<1 (requirements.txt)']
  },
  'packages from a path, which a namesake does not replace': {
    files: {
      'requirements.txt': 'rich\nsix @ ./forks/six\n./forks/tool\n./forks/repository',
      'forks/six/setup.py': '',
      'forks/tool/setup.py': 'setup(name="tool")',
      'forks/repository/setup.py': ''
    },
    installed: [['rich 1'], ['six 1.17'], ['tool 1', '@ file:///tool'], ['other-name 1', '@ file:///repository']],
    differences: ['six 1.17 instead of the one from its own source (requirements.txt)']
  },
  'pyproject.toml beside requirements.txt, whose pin wins': {
    files: { 'requirements.txt': 'rich==12', 'pyproject.toml': pyproject(['rich>=13', 'tqdm']) },
    installed: [['rich 12'], ['tqdm 4']],
    differences: ['rich 12 instead of rich>=13 (pyproject.toml)']
  },
  'only the chosen extras': {
    files: { 'pyproject.toml': pyproject(['rich'], '[project.optional-dependencies]\nx = ["a"]\ny = ["b"]') },
    flags: { extra: ['x'] },
    installed: [['rich 1']],
    differences: ['no a (pyproject.toml)']
  },
  "Poetry's ranges and alternatives": {
    files: {
      'pyproject.toml':
        '[tool.poetry]\npackage-mode = false\n[tool.poetry.dependencies]\nrich = "^12.1"\na = "^1 || ^2"\nb = "^1 || ^2"\nc = { version = "^2", platform = "darwin" }'
    },
    installed: [['rich 13'], ['a 1.5'], ['b 3']],
    differences: [
      'rich 13 instead of rich<13,>=12.1 (pyproject.toml)',
      'b 3 instead of b<2,>=1 (pyproject.toml), b<3,>=2 (pyproject.toml)'
    ]
  },
  'a lock, with indirect dependencies': {
    files: { 'uv.lock': UV_LOCK },
    installed: [['rich 13.0'], ['mdurl 0.2']],
    differences: ['mdurl 0.2 instead of mdurl==0.1 (uv.lock)']
  },
  'what the build of setup.py reports': {
    files: { 'requirements.txt': 'rich==12', 'setup.py': SETUP_PY },
    installed: [
      ['rich 12'],
      ['demo 1', '@ .', 'Requires-Python: <3', 'Requires-Dist: rich>=13', 'Requires-Dist: a; extra == "dev"']
    ],
    differences: [`python ${PYTHON} instead of python<3 (setup.py)`, 'rich 12 instead of rich>=13 (setup.py)']
  },
  'setup.cfg, with the extra that requirements.txt names': {
    files: { 'requirements.txt': '-e .[dev]', 'setup.py': SETUP_PY, 'setup.cfg': '[options]\ninstall_requires = rich' },
    installed: [['rich 12'], ['demo 1', '@ .', 'Requires-Dist: rich', 'Requires-Dist: a; extra == "dev"']],
    differences: ['no a (setup.cfg)']
  },
  'no package for a program that needs none': {
    files: { 'a.py': 'import kit', 'kit.py': '', 'setup.py': SETUP_PY },
    installed: [['demo 1', '@ .', 'Requires-Dist: rich']],
    differences: []
  },
  'a setup.py that was not built': {
    files: { 'setup.py': SETUP_PY },
    installed: [],
    differences: ['the project itself is not installed'],
    notes: ['setup.py could not be checked: the project itself is not installed']
  },
  'a file that cannot be read': {
    files: { 'uv.lock': UV_LOCK, 'requirements.txt': 'rich\n--pre' },
    installed: [['rich 13.0'], ['mdurl 0.1']],
    differences: [],
    notes: [
      'requirements.txt could not be checked: providers do not accept --pre; pin the versions you want, like torch==2.14.0rc1'
    ]
  },
  'a requirements.txt beside a lock, which is only reported': {
    files: { 'uv.lock': UV_LOCK, 'requirements.txt': 'rich==12' },
    installed: [['rich 13.0'], ['mdurl 0.1']],
    differences: [],
    notes: ['rich 13.0 instead of rich==12 (requirements.txt)']
  },
  'the version of torch, but not its build': {
    files: { 'requirements.txt': 'torch==2.9.0+cu126\ntorchvision==0.24.0+cu126\nnvidia-cublas-cu12==12.6' },
    installed: [['torch 2.9.0+cu128'], ['torchvision 0.25.0']],
    differences: ['torchvision 0.25.0 instead of torchvision==0.24.0 (requirements.txt)']
  },
  'with the local environment too': {
    files: {
      'requirements.txt': 'rich==12\na==1\nb==1\nc\nd\ne==1',
      '.python-version': '3.8',
      ...localVenv('rich 13', 'a 2', 'b 1', 'c 1')
    },
    installed: [['rich 13'], ['a 3'], ['b 2'], ['e 2']],
    differences: [
      'a 3 instead of a==1 (requirements.txt)',
      'b 2 instead of b==1 (requirements.txt)',
      'no c (requirements.txt)',
      'e 2 instead of e==1 (requirements.txt)'
    ]
  },
  'with no environment in which the program cannot run': {
    files: { 'requirements.txt': 'rich\na', ...localVenv('b 1') },
    installed: [['rich 13']],
    differences: ['no a (requirements.txt)']
  },
  'a project that is not installed locally either': {
    files: { 'requirements.txt': 'rich', 'pyproject.toml': pyproject([], '[build-system]'), ...localVenv('rich 13') },
    installed: [['rich 13']],
    differences: []
  },
  'only the environment of --requirements local': {
    files: { 'a.py': '', 'requirements.txt': 'rich==12\na', ...venvFiles('.venv', [], '3.10') },
    flags: { requirements: ['local'] },
    installed: [],
    differences: [],
    notes: [`python ${PYTHON} instead of python==3.10.* (.venv)`]
  },
  'a lock that Swarm cannot read': {
    files: { 'pyproject.toml': pyproject(['rich']), 'pdm.lock': '' },
    installed: [['rich 13']],
    differences: ['pdm.lock was not read']
  },
  'a conda file that requirements.txt replaces': {
    files: { 'requirements.txt': 'rich', 'environment.yml': 'dependencies: [rich]' },
    installed: [['rich 13']],
    differences: []
  },
  'the Python version': {
    files: { 'requirements.txt': 'rich', '.python-version': '3.8' },
    installed: [['rich 1']],
    differences: [`python ${PYTHON} instead of python==3.8.* (.python-version)`]
  },
  'the metadata of a script': {
    files: { 'a.py': '# /// script\n# dependencies = ["rich>=13"]\n# ///\nimport rich' },
    installed: [['rich 12']],
    differences: ['rich 12 instead of rich>=13 (a.py)']
  },
  '--with, --python and --ray replace what the project says': {
    files: { 'requirements.txt': 'rich==12\ntqdm==4\nray==2.9', 'setup.py': SETUP_PY, '.python-version': '3.8' },
    flags: { with: ['rich==14', 'tqdm', 'six'], python: MINOR, ray: '2.60' },
    installed: [
      ['rich 14'],
      ['tqdm 5'],
      ['ray 2.60'],
      ['demo 1', '@ .', 'Requires-Python: <3', 'Requires-Dist: rich<13']
    ],
    differences: ['tqdm 5 instead of tqdm==4 (requirements.txt)', 'no six (--with)']
  },
  "uv's overrides and exclusions replace what the project says": {
    files: {
      'pyproject.toml': pyproject(
        ['rich<13', 'a', 'b<2'],
        '[tool.uv]\noverride-dependencies = ["rich==14", "b==3"]\nexclude-dependencies = ["a"]'
      )
    },
    installed: [['rich 14'], ['b 1']],
    differences: ['b 1 instead of b==3 (pyproject.toml)']
  },
  'only the file of --requirements': {
    files: { 'requirements.txt': 'rich==12', 'gpu.txt': 'rich==13\ntqdm' },
    flags: { requirements: ['gpu.txt'] },
    installed: [['rich 13']],
    differences: ['no tqdm (gpu.txt)']
  }
}

async function described(t: ExecutionContext, files: Row['files'], flags: RunFlags = {}, command = 'python a.py') {
  const workingDir = projectFolder(t, { 'a.py': 'import rich', ...files })
  const named = [flags.requirements ?? []]
    .flat()
    .map((name) => (['none', 'local'].includes(name) ? name : join(workingDir, name)))
  const all = { ...flags, workingDir, ...(named.length > 0 && { requirements: named }) }
  const env = { PATH: process.env['PATH'], PIP_NO_INDEX: '1', XDG_CACHE_HOME: projectFolder(t, {}) }
  const { job } = await withProject(readSubmission(all, command.split(' '), {}, false), workingDir, false, env)
  return { ...job, workingDir }
}

function venvWith(t: ExecutionContext, installed: Row['installed'], project: string): string {
  const venv = projectFolder(t, {})
  execFileSync('python3', ['-m', 'venv', '--without-pip', venv])
  for (const [head = '', ...lines] of installed) {
    const [name = '', version] = head.split(' ')
    const info = join(venv, `lib/python${MINOR}/site-packages/${name.replaceAll('-', '_')}-${version}.dist-info`)
    const source = lines.find((line) => line.startsWith('@ '))?.slice(2)
    const metadata = [`Name: ${name}`, `Version: ${version}`, ...lines.filter((line) => !line.startsWith('@ '))]
    mkdirSync(info)
    writeFileSync(join(info, 'METADATA'), metadata.join('\n'))
    const url = source === '.' ? pathToFileURL(project).href : source
    if (url !== undefined) writeFileSync(join(info, 'direct_url.json'), JSON.stringify({ url }))
  }
  return venv
}

for (const [title, { files, flags, installed, differences, notes = [] }] of Object.entries(ROWS))
  test.serial(`the check compares ${title}`, async (t) => {
    const { declared = {}, project, workingDir: cwd } = await described(t, files, flags)
    const env = {
      PATH: join(venvWith(t, installed, cwd), 'bin'),
      PYTHONPATH: await downloadPackages(['packaging==26.4']),
      SWARM_DECLARED: JSON.stringify(declared)
    }
    const findings = Findings.parse(JSON.parse(execFileSync('python', [CHECK], { cwd, env }).toString()))
    t.deepEqual(differencesOf(declared, findings, project !== undefined), { differences, notes })
  })

test('a job that installs nothing on purpose has nothing to check', async (t) => {
  const files = { 'requirements.txt': 'rich' }
  t.is((await described(t, {})).declared, undefined)
  t.is((await described(t, { ...files, '.python-version': '3.8' }, { requirements: ['none'] })).declared, undefined)
  const project = { ...files, '.python-version': '3.8', 'setup.py': SETUP_PY }
  t.like(await described(t, project, {}, 'nvidia-smi'), { declared: undefined, project: undefined })
  t.is((await described(t, files, { image: 'tools:1' })).declared, undefined)
})

test('providers learn only how the local environment departs from the declaration', async (t) => {
  const files = { 'requirements.txt': 'rich==12\na\nb', ...localVenv('rich 13', 'a 1', 'private 1') }
  t.deepEqual((await described(t, files)).declared?.local?.versions, { rich: '13', b: '' })
})

test('no address of a package or an index is declared', async (t) => {
  const requirements = 'rich\n-c limits.txt\ntool @ https://me:secret@127.0.0.1:1/tool-1-py3-none-any.whl'
  const files = {
    'uv.lock': UV_LOCK,
    'requirements.txt': requirements,
    'limits.txt': 'a @ https://secret@127.0.0.1:1/a'
  }
  const text = JSON.stringify((await described(t, files)).declared)
  t.true(text.includes('"tool"'))
  t.notRegex(text, /secret|127/)
})
