import { join } from 'node:path'
import test from 'ava'
import { scratch } from '../../files/data/_sets.ts'
import { OwnTokens } from './own-tokens.ts'

test('a machine that has left counts only in the periods of its stay, also after a restart', async (t) => {
  const file = join(await scratch(t), 'tokens.json')
  let nowAt = 15
  const now = (): number => nowAt
  const open = (): OwnTokens => new OwnTokens(file, () => {}, now)
  const departed = (): number[] => [0, 10, 20, 30, 40].map((fromAt) => open().departedIn({ fromAt, toAt: fromAt + 10 }))
  const own = open()
  own.add('key', { mine: true, createdAt: 0, expiresAt: 100 })
  const { id } = own.view[0]!
  const pod = { peer: 'pod', name: 'pod', addrs: [] }
  own.addMachine(id, pod)
  nowAt = 25
  own.drop(['pod'])
  t.deepEqual(departed(), [0, 1, 1, 0, 0])
  own.addMachine(id, pod)
  t.deepEqual(departed(), [0, 0, 0, 0, 0])
  nowAt = 35
  own.revoke(id)
  nowAt = 45
  own.readmit('pod')
  t.deepEqual(departed(), [0, 1, 1, 1, 0])
})
