import test from 'ava'
import { projectFolder } from '../_project.ts'
import { LaunchScripts } from './launch-scripts.ts'

const RUN = '\t.venv/bin/python train.py'
const CASES: Array<[title: string, file: string, text: string, linked: [unasked: boolean, allowed: boolean]]> = [
  ['a script that uses it', 'run.sh', RUN, [true, true]],
  ['a script that tests for it', 'run.sh', `[ -d .venv ] || python bootstrap.py\n${RUN}`, [false, true]],
  [
    'a rule with a stamp file',
    'Makefile',
    `.venv/ok:\n\tpython -m venv .venv; touch $@\ntrain:\n${RUN}`,
    [false, false]
  ],
  ["another target's virtualenv", 'Makefile', 'docs:\n\t.venv-docs/bin/sphinx-build', [false, false]]
]

for (const [title, file, text, linked] of CASES)
  test(`whether the job's environment stands in for a virtualenv: ${title}`, (t) => {
    const dir = projectFolder(t, { [file]: text, '.venv/pyvenv.cfg': '', '.venv-docs/pyvenv.cfg': '' })
    const scripts = new LaunchScripts(dir, file === 'Makefile' ? ['make', 'train'] : ['bash', file], {})
    t.deepEqual(
      [false, true].map((isAllLocal) => scripts.aliases(isAllLocal) !== undefined),
      linked
    )
  })
