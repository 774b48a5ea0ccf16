import test from 'ava'
import { ProgramJobSchema, SubmitSchema } from '../../schema/jobs.ts'
import { readSubmission, type RunFlags, type Submission } from './submission.ts'

const read = (flags: RunFlags, command = ['torchrun', '-m', 'train']): Submission =>
  readSubmission({ sync: 'local', nodes: 2, workingDir: 'none', ...flags }, command, {}, false)

test('--sync runs on every node, without Ray unless asked', (t) => {
  t.like(SubmitSchema.parse(read({})).needs, { sync: 'local', perNode: true, ray: 'none' })
  t.is(read({ ray: '2.60.0' }).needs.ray, '2.60.0')
})

test('what cannot work with --sync is refused by name', (t) => {
  t.throws(() => read({}, ['mpirun', 'hostname']), { message: /mpirun/ })
  t.throws(() => read({ env: ['WORLD_SIZE=1'] }), { message: /WORLD_SIZE=1/ })
  t.throws(() => read({ image: 'python:3.12' }), { message: /container images/ })
  t.throws(() => read({ perNode: false }), { message: /every provider/ })
  t.throws(() => read({ minNodes: 1, ray: '2.60.0' }), { message: /Ray/ })
  t.regex(ProgramJobSchema.safeParse(read({})).error?.message ?? '', /not to maps/)
})
