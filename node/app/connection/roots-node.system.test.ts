/** Commands without sudo, while root's node runs. */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'
import { makePlace, serveDouble } from '../cli/_harness.ts'

const it = process.platform === 'linux' && process.getuid?.() === 0 ? test : test.skip

/** Another user may be unable to read this clone, so the process stays root's and only says that it is not. */
const AS_USER = 'data:text/javascript,process.getuid = () => 1000'

it("[needs root] commands without sudo name root's node, and do not change the offer of another one", async (t) => {
  const { dir, dataDir, env } = makePlace(t)
  await serveDouble(t, dataDir)
  const { SWARM_DATA_DIR: _, ...unnamed } = env
  const run = async (...words: string[]): Promise<{ code?: number; stderr: string }> => {
    const args = ['--import', AS_USER, join(import.meta.dirname, '../cli/main.ts'), ...words]
    return await promisify(execFile)(process.execPath, args, { env: unnamed }).catch(
      (error: { stderr: string }) => error
    )
  }
  for (const words of [['status'], ['provider', 'set', '--allow', 'me']]) {
    const { code, stderr } = await run(...words)
    t.is(code, 120)
    t.regex(stderr, /runs as root/)
    t.regex(stderr, new RegExp(`sudo \\S*swarm ${words[0]}`))
    t.notRegex(stderr, /no node is running/)
  }
  t.false(existsSync(join(dir, '.local/share/swarm/config.json')))
  t.regex((await run('start', '--dry-run', '--no-offer')).stderr, /root's node is running/)
  t.notRegex((await run('status', '--data-dir', join(dir, 'other'))).stderr, /root/)
})
