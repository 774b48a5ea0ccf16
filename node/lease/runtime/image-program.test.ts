import test from 'ava'
import { imageProgram } from './image-program.ts'

test("a project's src is added to the image's PYTHONPATH, and the user's own value replaces it", (t) => {
  const variables = { PYTHONPATH: '/opt/lib' }
  const image = { entrypoint: [], variables, folder: '/', user: { name: 'job', home: '/' } }
  const pathWith = (env: Record<string, string>) =>
    imageProgram(image, { argv: ['true'], env, headAddress: '', logFile: 'pipe' }, { hasGpus: false }).env['PYTHONPATH']
  t.is(pathWith({}), '/opt/lib:/swarm:/swarm/_swarm_hooks/image')
  t.is(pathWith({ PYTHONPATH: '/work/src' }), '/work/src:/opt/lib:/swarm:/swarm/_swarm_hooks/image')
  t.is(pathWith({ PYTHONPATH: 'mine' }), 'mine:/swarm:/swarm/_swarm_hooks/image')
})
