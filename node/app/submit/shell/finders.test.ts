import { execFileSync } from 'node:child_process'
import { chmodSync, existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { mentionsRay } from '../../../jobs/ray-hints.ts'
import { commitFiles } from '../../../files/archive/git/_repository.ts'
import { selectEntries } from '../../../files/archive/select.ts'
import { linesIn, projectFolder } from '../../../lease/environment/project/_project.ts'
import { LaunchScripts } from '../../../lease/environment/project/local/launch-scripts.ts'
import { findProject } from '../../../lease/environment/project/packages.ts'
import { mpiLaunches } from '../../../lease/mpi/command.ts'
import { unusedFiles } from '../../../workloads/base/reruns/unused-files.ts'
import { Mentions } from './mentions.ts'
import { missingVariables } from './variables.ts'

/** One line with something for each finder. */
const LINE = 'mpirun gpu/bin/python train.py $EPOCHS && true data/a'
const RECIPE = `\t@${LINE.replace('$', () => '$$')}`
const SCRIPT = `#!/bin/sh\n${LINE}`
const PROJECT = {
  'pyproject.toml': '[project]\nname = "lab"\nversion = "1"\n[project.optional-dependencies]\nbars = ["tqdm"]',
  'train.py': 'import tqdm\nimport ray',
  'other.py': '',
  'gpu/pyvenv.cfg': '',
  'tools/mpirun': '#!/bin/sh\necho "$@" > "$RECORD"'
}

const WAYS: Array<[command: string[], files: Record<string, string>]> = [
  [['sh', '-c', LINE], {}],
  [['bash', 'run.sh'], { 'run.sh': LINE }],
  [['bash', '-e', 'run'], { run: LINE }],
  [['./run.sh'], { 'run.sh': SCRIPT }],
  [['./run'], { run: SCRIPT }],
  [['sh', '-c', './run.sh'], { 'run.sh': LINE }],
  [['bash', '-c', 'source steps'], { steps: LINE }],
  [['sh', '-c', '. ./steps.sh'], { 'steps.sh': LINE }],
  [['env', 'A=1', 'nice', 'bash', 'run.sh'], { 'run.sh': LINE }],
  [['sh', 'run.sh'], { 'run.sh': 'bin/inner', 'bin/inner': SCRIPT }],
  [['sh', 'bin/run.sh'], { 'bin/run.sh': 'sh "$(dirname "$0")/inner.sh"', 'bin/inner.sh': LINE }],
  [['sh', '-c', 'cd bin && ./run'], { 'bin/run': `#!/bin/sh\ncd ..\n${LINE}` }],
  [['make'], { Makefile: `train:\n${RECIPE}` }],
  [['make', '-j', '2', 'all'], { GNUmakefile: `clean:\n\trm a\nall: train\ntrain:\n${RECIPE}` }],
  [['make', '-f', 'jobs', 'train'], { jobs: 'RUN = sh run.sh\ntrain:\n\t$(RUN)', 'run.sh': LINE }],
  [['sh', 'run.sh'], { 'run.sh': 'make all', Makefile: `all:\n\t$(MAKE) train\ntrain:\n${RECIPE}` }]
]

for (const [command, files] of WAYS)
  test(`all finders follow ${command.join(' ')} with ${Object.keys(files).join(', ') || 'no file'}`, async (t) => {
    const dir = projectFolder(t, {})
    commitFiles(dir, { ...PROJECT, ...files })
    const project = { dir, root: dir, fields: {}, command, env: { EPOCHS: '3' } }
    const { entries } = await selectEntries(dir, { maxEntries: 100 })
    const variables = await missingVariables(project)
    t.deepEqual(
      {
        packages: linesIn(await findProject(dir, command)),
        ray: await mentionsRay({ command, env: {}, source: { dir } }),
        mpi: mpiLaunches(command, dir).length > 0,
        virtualenv: new LaunchScripts(dir, command, {}).aliases(false)?.path,
        variables: variables.map(({ name }) => name),
        file: (await Mentions.of(project)).has(join(dir, 'data')),
        unused: await unusedFiles({ dir, entries, command, given: [] })
      },
      { packages: ['tqdm'], ray: true, mpi: true, virtualenv: 'gpu', variables: ['EPOCHS'], file: true, unused: [] }
    )

    // The real tools confirm that the command runs the line.
    if (!existsSync('/usr/bin/make')) return
    for (const name of ['tools/mpirun', ...Object.keys(files)]) chmodSync(join(dir, name), 0o755)
    const env = { PATH: `${dir}/tools:/usr/bin:/bin`, EPOCHS: '3', RECORD: join(dir, 'record') }
    execFileSync('env', command, { cwd: dir, env, stdio: 'ignore' })
    t.is(readFileSync(env.RECORD, 'utf8'), 'gpu/bin/python train.py 3\n')
  })

test('a recipe changes the packages only if the job would fail without them', async (t) => {
  const packages = async (files: Record<string, string>): Promise<string[]> =>
    linesIn(await findProject(projectFolder(t, { ...PROJECT, Makefile: `a:\n${RECIPE}`, ...files }), ['make']))
  t.deepEqual(await packages({}), ['tqdm'])
  t.deepEqual(await packages({ 'train.py': 'try:\n  import tqdm\nexcept ImportError:\n  pass' }), [])
  t.deepEqual(await packages({ Makefile: `a:\n\tpip install tqdm\n${RECIPE}` }), [])
  t.deepEqual(await packages({ Makefile: `a:\n\ttrue\nb:\n${RECIPE}` }), [])
  for (const line of [
    'torchrun -m train',
    'if true; then true; fi; python train.py || exit 1',
    'test -f a || true; python train.py'
  ])
    t.deepEqual(await packages({ Makefile: `a:\n\t${line}` }), ['tqdm'], line)
  const others = { 'sub/train.py': 'pass', 'train.sh': 'python train.py' }
  for (const line of [
    'cp train.py out',
    'ruff check train.py',
    'true # python train.py',
    'cd sub && python train.py',
    'python other.py train.py',
    'python other.py --then=train.sh',
    'test -f data || python train.py',
    '[ -n "$A" ] && python train.py',
    'if [ ! -f data ]; then mkdir out; python train.py; fi'
  ])
    t.deepEqual(await packages({ Makefile: `a:\n\t${line}`, ...others }), [], line)
})
