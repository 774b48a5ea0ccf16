import test from 'ava'
import { projectFolder } from '../environment/project/_project.ts'
import { isWrapper } from './calls.ts'

test('an ENTRYPOINT is kept for a function only if it runs its arguments as a command', (t) => {
  const layer = projectFolder(t, {
    'usr/local/bin/docker-entrypoint.sh': '#!/bin/sh\n. /opt/activate\nexec "$@"\n',
    'opt/as-user.sh': '#!/bin/sh\nexec gosu app "${@}"\n',
    'app/tool.sh': '#!/bin/sh\nexec python main.py \\\n  "$@"\n',
    'app/main.py': 'print(1)\n'
  })
  const wraps = (entrypoint: string[]): boolean =>
    isWrapper({ entrypoint, variables: {}, folder: '/app', user: { name: 'job', home: '/' } }, [layer])
  for (const line of ['docker-entrypoint.sh', 'sh /opt/as-user.sh', '/usr/bin/tini -g --', 'conda run -n lab'])
    t.true(wraps(line.split(' ')), line)
  t.true(wraps(['bash', '-c', '. activate && "$@"', 'bash']))
  for (const line of ['python3 main.py', './tool.sh', 'tini -- python main.py', 'conda run -n lab tool', '/bin/bash'])
    t.false(wraps(line.split(' ')), line)
})
