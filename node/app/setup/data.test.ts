import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'

test("the user's own files in work/ outlive the node's data", async (t) => {
  const home = mkdtempSync(join(tmpdir(), 'swarm-data-'))
  t.teardown(() => rmSync(home, { recursive: true }))
  const removeWith = async (...names: string[]): Promise<string> => {
    const dir = mkdtempSync(join(home, 'data-'))
    for (const name of names) mkdirSync(join(dir, 'work', name), { recursive: true })
    writeFileSync(join(dir, 'identity.key'), '')
    // It also prunes folders in the home directory.
    const program = "import('./data.ts').then(({ removeData }) => removeData(process.argv[1]))"
    await execa(process.execPath, ['-e', program, dir], {
      cwd: import.meta.dirname,
      env: { HOME: home },
      extendEnv: false
    })
    return dir
  }
  const shared = await removeWith('0a1b2c3d4e', 'thesis', 'check-points')
  t.deepEqual(readdirSync(shared, { recursive: true }).sort(), ['work', 'work/check-points', 'work/thesis'])
  t.false(existsSync(await removeWith('0a1b2c3d4e', 'swarm-check-a1B2c3')))
})
