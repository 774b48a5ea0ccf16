import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { PeerState } from '../../../protocol/peer.ts'
import { JOB, Script, specOf, submitOf } from '../../../protocol/requester/_script.ts'
import { createDatabase, section, SectionName } from '../../core/store/database.ts'
import { OwnVolumes } from './own-volumes.ts'

function sectionOf(t: ExecutionContext) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-own-volumes-'))
  const db = createDatabase(dir)
  t.teardown(async () => {
    await db.close()
    rmSync(dir, { recursive: true })
  })
  return section(db, SectionName.audit)
}

test('a provider that has removed a volume is asked again only if a job could still mount it', async (t) => {
  let script = new Script().input(submitOf(specOf({ volumes: [{ name: 'v', path: '/v' }] })))
  let online = ''
  const volumes = new OwnVolumes({
    section: sectionOf(t),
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

test("a pool's provider that has left fails no removal, and removes the volume before a job if it returns", async (t) => {
  const spec = specOf({ volumes: [{ name: 'v', path: '/v' }] })
  const script = new Script().input(submitOf(spec))
  const job = { ...script.job(), plan: [{ peer: 'pod', pool: 'pool' }] }
  const online = new Set(['desk'])
  const removals: string[] = []
  const volumes = new OwnVolumes({
    section: sectionOf(t),
    stateOf: () => ({ requester: { ...script.state, jobs: { [JOB]: job } } }) as unknown as PeerState,
    isTemporary: false,
    async ask(peer, remove) {
      if (!online.has(peer)) throw new Error('offline')
      if (remove !== undefined) removals.push(`${peer}/${remove}`)
      return [{ name: 'v', sizeBytes: 1, usedAt: 1, jobs: 0 }]
    }
  })
  for (const peer of ['desk', 'pod']) await volumes.assign(JOB, peer)
  t.deepEqual(await volumes.additionsTo(spec), { volumeHolders: ['desk'] })
  t.deepEqual((await volumes.list()).unreachable, [])
  t.deepEqual((await volumes.remove('v')).unreachable, [])
  online.add('pod')
  await volumes.assign(JOB, 'pod')
  await volumes.assign(JOB, 'pod')
  t.deepEqual(removals, ['desk/v', 'pod/v'])
})
