import test from 'ava'
import { swarmVersion, versionLine } from '../../core/installation.ts'
import { createNodeDouble } from './_node-double.ts'
import { createApi } from './app.ts'
import { VERSION_HEADER, versionHint } from './version.ts'

test('an error that another version may cause says which versions these are and what to do, and others do not', (t) => {
  t.regex(
    versionHint('ERR_NO_ROUTE', null) ?? '',
    /the running node is an older version, and this command is .*swarm update/
  )
  t.regex(versionHint('ERR_BAD_REQUEST', '0.0.9 (abc)') ?? '', /the running node is 0\.0\.9 \(abc\)/)
  t.is(versionHint('ERR_JOB_UNKNOWN', '0.0.9 (abc)'), undefined)
  t.is(versionHint('ERR_BAD_REQUEST', versionLine()), undefined)
})

test('a command notes once that the node has another version', async (t) => {
  // A copy of the module, since the commands of other tests in this worker may have used up the one note.
  const copy = new URL('../connection/other-version.ts?copy', import.meta.url).href
  const { noteOtherVersion } = (await import(copy)) as typeof import('../connection/other-version.ts')
  const node = createNodeDouble()
  const absent = undefined as never
  const parts = {
    node,
    dashboards: absent,
    notebooks: absent,
    page: absent,
    explain: absent,
    uploads: absent,
    deputy: absent,
    deputyHost: absent,
    studies: absent,
    maps: absent,
    steps: absent,
    services: absent
  }
  const api = createApi(
    { ...parts, settings: [], shutdown: async () => {}, onFault: (error) => t.log(error) },
    '99.0.0'
  )
  const response = await api.request('/v1/status')
  t.is(response.headers.get(VERSION_HEADER), '99.0.0')
  const lines: string[] = []
  for (let answer = 0; answer < 3; answer++) noteOtherVersion(response, (text) => void lines.push(text))
  t.deepEqual(lines, [
    `note: the running node is swarm 99.0.0, and this command is ${swarmVersion()}; to use the same version: scripts/swarm update\n`
  ])
})
