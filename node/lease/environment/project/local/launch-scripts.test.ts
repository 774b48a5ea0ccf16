import test from 'ava'
import { projectFolder } from '../_project.ts'
import { LaunchScripts } from './launch-scripts.ts'

const RUN = '\t.venv/bin/python train.py'
const PROJECT = {
  '.venv/pyvenv.cfg': '',
  '.venv/bin/activate': 'if [ ! -d ./.venv/bin/activate ]; then echo "the virtualenv has moved"; fi',
  '.venv-docs/pyvenv.cfg': '',
  'bin/setup': '#!/bin/sh\npython -m venv .venv'
}
const CASES: Array<[title: string, file: string, text: string, linked: [unasked: boolean, allowed: boolean]]> = [
  ['a script that uses it', 'run.sh', RUN, [true, true]],
  ['a script that tests for it', 'run.sh', `[ -d .venv ] || python bootstrap.py\n${RUN}`, [false, true]],
  [
    'a rule with a stamp file',
    'Makefile',
    `.venv/ok:\n\tpython -m venv .venv; touch $@\ntrain:\n${RUN}`,
    [false, false]
  ],
  ['a script that activates it', 'run.sh', 'source .venv/bin/activate', [true, true]],
  ['a script that only mentions its creation', 'run.sh', `echo "first run bin/setup"\n${RUN}`, [true, true]],
  ['a script that has it created', 'run.sh', `./bin/setup\n${RUN}`, [false, false]],
  ["the goal's virtualenv of two", 'Makefile', `docs:\n\t.venv-docs/bin/sphinx-build\ntrain:\n${RUN}`, [true, true]],
  ["another target's virtualenv", 'Makefile', 'docs:\n\t.venv-docs/bin/sphinx-build', [false, false]]
]

for (const [title, file, text, linked] of CASES)
  test(`whether the job's environment stands in for a virtualenv: ${title}`, (t) => {
    const dir = projectFolder(t, { ...PROJECT, [file]: text })
    const scripts = new LaunchScripts(dir, file === 'Makefile' ? ['make', 'train'] : ['bash', file], {})
    t.deepEqual(
      [false, true].map((isAllLocal) => scripts.aliases(isAllLocal) !== undefined),
      linked
    )
  })

test("a Makefile in a subdirectory gets the virtualenv of the project's Makefile", (t) => {
  const makefiles = { Makefile: `train:\n${RUN}`, 'sub/Makefile': 'a:\n\t../.venv/bin/python a.py' }
  const dir = projectFolder(t, { ...PROJECT, ...makefiles })
  t.deepEqual(new LaunchScripts(dir, ['make', '-C', 'sub'], {}).aliases(false), { path: '.venv' })
})
