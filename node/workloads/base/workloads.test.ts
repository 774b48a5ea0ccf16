import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { Workloads, type Workload } from './workloads.ts'

interface Named extends Workload {
  name: string
}

/** Entries that wait until they may be read, and note who was left. */
class Noted extends Workloads<Named, string> {
  readonly mayRead = Promise.withResolvers<void>()
  readonly left: string[] = []

  protected override async reopen(name: string): Promise<void> {
    await this.mayRead.promise
    this.begin(name)
  }

  begin(name: string): void {
    this.add(name, { name, leave: async () => void this.left.push(name) })
  }

  async ask(name: string): Promise<string | undefined> {
    return await this.runExclusive(name, async () => this.get(name)?.name)
  }

  get names(): string[] {
    return this.all.map(({ name }) => name)
  }
}

test('requests find the entries of earlier, and one that cannot be read does not keep the others down', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'swarm-entries-'))
  t.teardown(() => rmSync(root, { recursive: true, force: true }))
  for (const name of ['a', 'broken', 'c', '.access']) {
    mkdirSync(join(root, name))
    writeFileSync(join(root, name, 'map.json'), name === 'broken' ? '{' : JSON.stringify(name))
  }
  const entries = new Noted('map', root)
  const opening = entries.open()
  const asked = entries.ask('c')
  entries.mayRead.resolve()
  t.is(await asked, 'c')
  await opening
  t.deepEqual(entries.names, ['a', 'c'])
  await entries.close()
  t.deepEqual(entries.left, ['a', 'c'])
  t.throws(() => entries.begin('late'), { code: 'ERR_NODE_STOPPING' })
})
