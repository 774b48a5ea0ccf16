import test from 'ava'
import { UsageError } from '../../command/errors.ts'
import { readSubmission, type RunFlags } from './submission.ts'

const here = import.meta.dirname
const read = (flags: RunFlags, command: string[] = ['python3', 'image.test.ts']) =>
  readSubmission({ image: 'python:3.12', ...flags }, command, {}, false)

test('an image is named as for Docker, or by the path of its file or of the folder that builds it', (t) => {
  const imageOf = (image: string) => read({ image, workingDir: here }).image
  for (const name of ['hello', 'python:3.12', 'ghcr.io/owner/name@sha256:ab', 'localhost:5000/x'])
    t.is(imageOf(name), name)
  t.is(imageOf('.'), process.cwd())
  t.is(imageOf('./saved'), `${process.cwd()}/saved`)
  t.is(imageOf('saved.tar'), `${process.cwd()}/saved.tar`)
  t.is(imageOf('/tmp/saved.tar.gz'), '/tmp/saved.tar.gz')
})

test('without a command, the image runs its own program, and no folder travels that nobody has named', (t) => {
  t.like(read({ image: 'ghcr.io/owner/Hello:1' }, []), { command: [], source: { dir: '' }, name: 'Hello' })
  t.like(read({ workingDir: here }, []), { command: [], source: { dir: here }, name: 'python' })
  t.throws(() => readSubmission({}, [], {}, false), { instanceOf: UsageError, message: /no program specified/ })
})

test('programs and files of the image may be named, and a file that should be in the folder is', (t) => {
  const commandOf = (...command: string[]) => read({ workingDir: here }, command).command
  t.deepEqual(commandOf('/opt/conda/bin/python', '/app/main.py'), ['/opt/conda/bin/python', '/app/main.py'])
  t.deepEqual(commandOf('uv', 'run', 'image.test.ts'), ['uv', 'run', 'image.test.ts'])
  t.deepEqual(commandOf('python3', `${here}/image.ts`), ['python3', '/work/image.ts'])
  t.deepEqual(commandOf('nvidia-smi && ls'), ['sh', '-c', 'nvidia-smi && ls'])
  t.throws(() => commandOf('python3', 'missing.py'), { message: /missing\.py is not in the working directory/ })
  t.like(
    t.throws(() => commandOf('python3', 'main.py')),
    { hint: 'for a file in the image, use its absolute path, such as /app/main.py' }
  )
})

test('what providers have besides is refused beside an image, with what to do instead', (t) => {
  const refused = (flags: RunFlags, message: RegExp) =>
    t.throws(() => read({ workingDir: here, ...flags }), { instanceOf: UsageError, message })
  refused(
    { requirements: `${here}/image.ts` },
    /^--requirements cannot be combined with --image: an image has its own packages/
  )
  refused({ apt: 'git' }, /^--apt cannot be combined with --image: an image has its own packages/)
  refused({ python: '3.12' }, /^--python cannot be combined with --image/)
  refused({ nodes: '2' }, /^--nodes: without Ray, a program in an image uses one provider/)
  t.is(read({ workingDir: here, ray: 'none', requirements: 'none', nodes: '2', perNode: true }).needs.nodes, 2)
})
