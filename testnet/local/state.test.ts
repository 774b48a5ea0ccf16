import { readdirSync } from 'node:fs'
import test from 'ava'
import { folderWith, put } from '../../node/core/store/_files.ts'
import { planTestnet } from './plan.ts'
import { checkVacant, removeState, writeState } from './state.ts'

test("a testnet neither takes nor removes the user's files in its directory", async (t) => {
  const dir = folderWith(t, 'thesis/draft')
  const plan = planTestnet({ dir, providers: 1, requesters: 1, seed: 1 })
  checkVacant(dir, plan)
  put(dir, ...plan.nodes.flatMap(({ name }) => [`${name}/a`, `${name}.0/a`]))
  t.throws(() => checkVacant(dir, plan), { message: /already has .*requester/ })
  writeState(dir, { plan, processes: {} })
  await removeState(dir, plan)
  t.deepEqual(readdirSync(dir), ['thesis'])
})
