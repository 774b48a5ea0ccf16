import test from 'ava'
import { sharedDirs, sharedProblem } from '../../lease/shared/spec.ts'
import { SubmitSchema } from '../schema/jobs.ts'
import { readSubmission, type RunFlags, type Submission } from './job/submission.ts'

const read = (flags: RunFlags): Submission =>
  readSubmission({ shared: ['out'], nodes: 2, workingDir: 'none', ...flags }, ['true'], {}, false)

test('each shared directory is mounted once, however it is written', (t) => {
  const { shared } = SubmitSchema.parse(read({ shared: ['out/a', './out/', 'out', 'output//b/.'] }))
  t.deepEqual(sharedDirs(shared), ['out', 'output/b'])
})

test('none shares nothing, and a dot everything', (t) => {
  t.deepEqual([['none'], ['./none'], ['out', './']].map(sharedDirs), [[], ['none'], ['.']])
  t.notThrows(() => read({ shared: ['none'], sync: 'local', minNodes: 1 }))
  t.notThrows(() => read({ shared: ['.'], volume: ['kept:out/kept'] }))
})

test('what cannot be shared is refused by name', (t) => {
  for (const dir of ['/tmp', '..', 'a/../../b', '~/out', '$SWARM_OUTPUT', '']) {
    t.throws(() => read({ shared: [dir] }), { message: /--shared/ })
    t.truthy(sharedProblem({ needs: { minNodes: 0 }, shared: dir }), 'the node checks it too')
  }
  t.throws(() => read({ shared: ['none', 'out'] }), { message: /none excludes other values/ })
  t.throws(() => read({ shared: Array.from({ length: 17 }, (_, at) => `d${at}`) }), { message: /at most 16/ })
  t.throws(() => read({ volume: ['kept:out/kept'] }), { message: /overlap/ })
  t.throws(() => read({ sync: 'local', minNodes: 1 }), { message: /ends with the lead/ })
  t.notThrows(() => read({ sync: 'local' }))
})
