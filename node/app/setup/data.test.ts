import { existsSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { execa } from 'execa'
import { folderWith, put } from '../../core/store/_files.ts'
import { MARKER_FILE } from '../../core/state/node-files.ts'

async function remove(t: ExecutionContext, dir: string): Promise<void> {
  // It also prunes folders in the home directory.
  const program = "import('./data.ts').then(({ removeData }) => removeData(process.argv[1]))"
  const options = { cwd: import.meta.dirname, env: { HOME: folderWith(t) }, extendEnv: false }
  await execa(process.execPath, ['-e', program, dir], options)
}

test("the user's own files in work/ outlive the node's data", async (t) => {
  const shared = folderWith(t, MARKER_FILE, 'work/0a1b2c3d4e/', 'work/thesis/', 'work/check-points/')
  await remove(t, shared)
  t.deepEqual(readdirSync(shared, { recursive: true }).sort(), ['work', 'work/check-points', 'work/thesis'])
  const own = folderWith(t, MARKER_FILE, 'work/0a1b2c3d4e/', 'work/swarm-check-a1B2c3/', 'config.json', 'node.log.1')
  await remove(t, own)
  t.false(existsSync(own))
})

test("nothing is deleted where no node has run, and the user's files outlive an earlier release's node", async (t) => {
  const files = ['config.json', 'images/cat', 'node.log', 'projects.json', 'thesis']
  const dir = folderWith(t, ...files)
  writeFileSync(join(dir, 'config.json'), '{"model_type":"llama"}')
  await remove(t, dir)
  for (const file of files) t.true(existsSync(join(dir, file)), file)

  if (statSync(dir).birthtimeMs === 0) return
  put(dir, 'store/MANIFEST-000002', 'identity.key', 'blobs/a')
  await remove(t, dir)
  t.deepEqual(readdirSync(dir).sort(), ['config.json', 'images', 'projects.json', 'thesis'])
})

test('nothing is deleted while the node has a wallet', async (t) => {
  const files = ['identity.key', MARKER_FILE, 'wallet.json', 'wallet.key']
  const dir = folderWith(t, ...files)
  await t.throwsAsync(remove(t, dir), { message: /has a wallet.*wallet\.key away/ })
  t.deepEqual(readdirSync(dir).sort(), files)
})
