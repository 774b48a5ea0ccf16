import test from 'ava'
import { isolationOf } from './isolation.ts'

const JOB = { needs: {}, command: ['true'], env: {} }

test('a job that names a fixed path requires it', (t) => {
  for (const word of [
    '/data/x',
    `\${IN:-/data/x}`,
    'file:///data/x',
    'sqlite:////work/a.db',
    '--out=/ray/output',
    'cd /work && make',
    "open('/data/x')",
    'open(f"/data/{x}")'
  ])
    t.is(isolationOf({ ...JOB, command: ['sh', word] }), 'paths', word)
  for (const word of [
    './data',
    'sqlite:///data/a.db',
    `\${SWARM_ROOT-}/work`,
    '/data/model',
    '$(pwd)/work',
    '$HOME/data',
    '"$PWD"/data',
    '/usr/bin/env',
    'http://data/work',
    '/workspace',
    '*/data'
  ])
    t.is(isolationOf({ ...JOB, command: ['sh', word] }), 'any', word)
  t.is(isolationOf({ ...JOB, env: { OUT: '/work/out' }, needs: { isolation: 'user' } }), 'user,paths')
  t.is(isolationOf({ ...JOB, env: { PYTHONPATH: '/work/src' } }), 'any')
  t.is(isolationOf({ ...JOB, setup: 'ls /env' }), 'paths')
  t.is(isolationOf({ ...JOB, setup: 'ls /env', needs: { isolation: 'any' } }), 'any')
})
