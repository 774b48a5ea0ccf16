/** A requester with files of patients, a machine of her own and a stranger, for tests of dataset rules. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { ExecutionContext } from 'ava'
import type { SwarmNode } from '../node.ts'
import { TestNetwork } from './_network.ts'

export const RECORDS = 'name,diagnosis\nanna,flu\nben,gout\n'

export interface Clinic {
  network: TestNetwork
  node: SwarmNode
  at: (path: string) => string
  write: (files: Record<string, string | Buffer>) => void
}

/** Programs end at once, except for workers, replicas and those with the variable `STAY`, which await `exit`. */
export async function openClinic(t: ExecutionContext, exit: Promise<number> = new Promise(() => {})): Promise<Clinic> {
  const network = await TestNetwork.create(t, {
    program: async (_, env) => ('PORT' in env ? await new Promise<number>(() => {}) : 'STAY' in env ? await exit : 0)
  })
  const own = await network.start('own', 'provider')
  await network.start('stranger', 'provider')
  const node = await network.start('requester', 'requester')
  node.people.setOwn((await own.status()).peer, true)
  const at = (path: string): string => join(network.dir, path)
  const write: Clinic['write'] = (files) => {
    for (const [path, content] of Object.entries(files)) {
      mkdirSync(dirname(at(path)), { recursive: true })
      writeFileSync(at(path), content)
    }
  }
  write({ 'lab/p/2025/a.csv': RECORDS, 'lab/main.py': 'print(1)', 'code/main.py': 'print(1)' })
  return { network, node, at, write }
}
