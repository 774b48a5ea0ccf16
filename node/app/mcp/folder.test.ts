import test from 'ava'
import { agentFolder } from './folder.ts'

test('a home directory or / is the folder of a job only if the agent gives its absolute path', (t) => {
  const env = { HOME: '/nfs/people/olga' }
  for (const cwd of ['/', '/root', '/home/bob', '/Users/bob', '/nfs/people', env.HOME])
    for (const asked of [undefined, '', '.', 'x/..'])
      t.throws(() => agentFolder(asked, env, cwd), { message: /is a home directory or contains one/ })
  t.is(agentFolder('train', env, env.HOME), '/nfs/people/olga/train')
  t.is(agentFolder(undefined, env, '/home/bob/train'), '/home/bob/train')
  t.is(agentFolder(env.HOME, env, '/'), env.HOME)
})
