import test from 'ava'
import { needs, TestNetwork } from '../running/_network.ts'

test('a friend gets the local path, and a job with a stranger does not', async (t) => {
  let received = ''
  const network = await TestNetwork.create(t, {
    async program(_, env) {
      received = JSON.stringify(env)
      return 0
    }
  })
  const stranger = await network.start('stranger', 'provider')
  const anna = await network.start('anna', 'provider')
  const me = await network.start('me', 'requester')
  await me.people.join(anna.people.invite('me', Date.now() + 60_000))
  const localPaths = { project: '/srv/secret-project', home: '/home/secret-user' }
  const run = async (...only: string[]): Promise<string> => {
    const fields = { localPaths, only: only.join(), needs: { ...needs, nodes: only.length } }
    const { job } = await me.submit(await network.submission(undefined, fields))
    t.is((await me.wait(job)).outcome?.cause, 'succeeded')
    return received
  }

  t.regex(await run('anna'), /secret-project/)
  t.notRegex(received, /secret-user/)
  t.notRegex(await run(stranger.peer), /secret-/)
  t.notRegex(await run('anna', stranger.peer), /secret-/)
})
