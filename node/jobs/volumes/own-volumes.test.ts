import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import type { PeerState } from '../../../protocol/peer.ts'
import { JOB, Script, specOf, submitOf } from '../../../protocol/requester/_script.ts'
import { createDatabase, section, SectionName } from '../../core/store/database.ts'
import { OwnVolumes } from './own-volumes.ts'

test('a provider that has removed a volume is asked again only if a job could still mount it', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-own-volumes-'))
  const db = createDatabase(dir)
  t.teardown(async () => {
    await db.close()
    rmSync(dir, { recursive: true })
  })
  let script = new Script().input(submitOf(specOf({ volumes: [{ name: 'v', path: '/v' }] })))
  let online = ''
  const volumes = new OwnVolumes({
    section: section(db, SectionName.audit),
    stateOf: () => ({ requester: script.state }) as PeerState,
    isTemporary: false,
    async ask(peer) {
      if (peer !== online) throw new Error('offline')
      return [{ name: 'v', sizeBytes: 1, usedAt: 1, jobs: 0 }]
    }
  })
  const unreachableWith = async (peer: string): Promise<string[]> => {
    online = peer
    return (await volumes.remove('v')).unreachable.map((one) => one.peer)
  }
  for (const peer of ['p1', 'p2']) await volumes.assign(JOB, peer)
  t.deepEqual(await unreachableWith('p1'), ['p2'])
  script = new Script()
  t.deepEqual(await unreachableWith('p2'), ['p1'])
  t.deepEqual(await unreachableWith('p1'), [])
})
