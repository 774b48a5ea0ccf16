import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { Workloads, type Workload } from './workloads.ts'
import { NO_COSTS } from '../../jobs/costs/_no-costs.ts'

interface Named extends Workload {
  name: string
}

/** Entries that wait until they may be read, and note who was left. */
class Noted extends Workloads<Named, { name: string }> {
  readonly mayRead = Promise.withResolvers<void>()
  readonly left: string[] = []

  protected override async reopen({ name }: { name: string }): Promise<void> {
    await this.mayRead.promise
    this.begin(name)
    if (name === 'failing') throw new Error('it cannot start')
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
  for (const name of ['a', 'broken', 'c', 'failing', '.access']) {
    mkdirSync(join(root, name))
    writeFileSync(
      join(root, name, 'steps.json'),
      name === 'broken' ? '{' : JSON.stringify({ name, openedAt: 1, output: root, steps: [] })
    )
  }
  const entries = new Noted('steps', root, { costs: NO_COSTS, stop: async () => {} })
  const opening = entries.open()
  const asked = entries.ask('c')
  entries.mayRead.resolve()
  t.is(await asked, 'c')
  await opening
  t.deepEqual(entries.names, ['a', 'c'])
  t.like(entries.damage.all, [{ name: 'broken' }, { name: 'failing' }])
  await entries.close()
  t.deepEqual(entries.left, ['failing', 'a', 'c'])
  t.throws(() => entries.begin('late'), { code: 'ERR_NODE_STOPPING' })
})
