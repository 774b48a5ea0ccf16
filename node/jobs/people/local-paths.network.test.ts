import test from 'ava'
import { needs, TestNetwork } from '../running/_network.ts'

test('strangers get the local paths, unless the job does not run in place', async (t) => {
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
  let inPlace = true
  const run = async (...only: string[]): Promise<string> => {
    const fields = { localPaths, inPlace, only: only.join(), needs: { ...needs, nodes: only.length } }
    const { job } = await me.submit(await network.submission(undefined, fields))
    t.is((await me.wait(job)).outcome?.cause, 'succeeded')
    return received
  }

  t.regex(await run(stranger.peer), /secret-project.*secret-user/)
  inPlace = false
  t.regex(await run('anna'), /secret-project/)
  t.notRegex(received, /secret-user/)
  t.notRegex(await run(stranger.peer), /secret-/)
  t.notRegex(await run('anna', stranger.peer), /secret-/)
})
