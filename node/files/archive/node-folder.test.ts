import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import { extract } from 'tar'
import { openUpload } from '../../app/cli/copy/upload.ts'
import { scan } from '../data/scan.ts'
import { loadOrCreateIdentity } from '../../network/p2p/identity.ts'
import { isNodeFileName } from '../../core/state/node-files.ts'
import { isNodeFolder, nodeFolderOf } from './node-folder.ts'
import { selectEntries } from './select.ts'

const RELEASES = ['0.1.0', '0.2.0']

/** A project, with the folders that nodes of all releases have left in it. */
async function project(t: ExecutionContext) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-nodes-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  writeFileSync(join(dir, 'train.py'), 'print(1)\n')
  const nodes: string[] = []
  for (const release of RELEASES) {
    const cwd = join(dir, release)
    mkdirSync(cwd)
    await extract({
      file: fileURLToPath(new URL(`../../jobs/_golden/data-folders-${release}.tar.gz`, import.meta.url)),
      cwd
    })
    nodes.push(...readdirSync(cwd).map((name) => `${release}/${name}`))
  }
  return { dir, nodes: nodes.sort() }
}

const pack = async (dir: string) => await selectEntries(dir, { maxEntries: 1000 })
const STAYS = /is the data directory of a Swarm node, whose private keys never leave this machine/

test('the data folders of all releases are recognised, with all that nodes make in them', async (t) => {
  const { dir, nodes } = await project(t)
  t.is(nodes.length, 4)
  for (const node of nodes) {
    t.true(await isNodeFolder(join(dir, node)), node)
    t.deepEqual(
      readdirSync(join(dir, node)).filter((name) => !isNodeFileName(name)),
      []
    )
  }
  const fresh = join(dir, 'fresh')
  loadOrCreateIdentity(join(fresh, 'identity.key'))
  t.true(await isNodeFolder(fresh), 'the node has not started yet')
})

test('folders of nodes stay out of what is packed, whatever .swarmignore includes, and the reason is told', async (t) => {
  const { dir, nodes } = await project(t)
  writeFileSync(join(dir, '.swarmignore'), '!0.1.0\n!0.2.0/requester/**\n!identity.key\n')
  const { entries, leftOut } = await pack(dir)
  t.deepEqual(
    entries.map(({ path }) => path),
    ['.swarmignore', '0.1.0', '0.2.0', 'train.py']
  )
  t.deepEqual(
    leftOut.map((text) => text.split(':')[0]),
    nodes
  )
  for (const text of leftOut) t.regex(text, STAYS)
})

test("a node's folder is refused as a working directory, also by a link or from within", async (t) => {
  const { dir } = await project(t)
  const node = join(dir, '0.2.0', 'requester')
  symlinkSync(node, join(dir, 'link'))
  for (const path of [node, join(dir, 'link'), join(node, 'services'), join(node, 'studies', 'rates')])
    await t.throwsAsync(pack(path), { code: 'ERR_ARCHIVE_SOURCE', message: /Swarm node.*use a directory outside it$/ })
})

test('a project or a fine-tuned model that lies in the folder of a node can be used', async (t) => {
  const { dir } = await project(t)
  const node = join(dir, '0.2.0', 'requester')
  mkdirSync(join(node, 'my-project', 'jobs'), { recursive: true })
  writeFileSync(join(node, 'my-project', 'jobs', 'main.py'), 'print(1)\n')
  t.is((await pack(join(node, 'my-project'))).entries.length, 2)
  t.is((await pack(join(node, 'my-project', 'jobs'))).entries.length, 1)
  const adapters = join(node, 'fine-tuning', 'jobs')
  t.is(await nodeFolderOf(adapters), undefined)
  t.true((await scan(adapters)).some(({ path }) => path.endsWith('.safetensors')))
})

test("a user's own folder that looks similar is packed whole", async (t) => {
  const { dir } = await project(t)
  const own = join(dir, 'own')
  mkdirSync(join(own, 'store'), { recursive: true })
  writeFileSync(join(own, 'identity.key'), 'a'.repeat(68))
  writeFileSync(join(own, 'store', 'CURRENT'), 'mine')
  t.is((await pack(own)).entries.length, 3)
  cpSync(join(dir, '0.1.0', 'requester', 'identity.key'), join(dir, 'peer', 'identity.key'))
  writeFileSync(join(dir, 'peer', 'main.go'), 'package main')
  t.is((await pack(join(dir, 'peer'))).entries.length, 2, 'another program that uses libp2p')
})

test('a data set is refused if it is, has, or leads to the folder of a node', async (t) => {
  const { dir } = await project(t)
  const node = join(dir, '0.2.0', 'requester')
  const linked = join(dir, 'linked')
  mkdirSync(linked)
  symlinkSync(join(node, 'services', '.access.json'), join(linked, 'words.json'))
  for (const root of [dir, node, join(node, 'identity.key'), join(node, 'services'), linked])
    await t.throwsAsync(scan(root), { code: 'ERR_DATA_UNREADABLE', message: /Swarm node/ }, root)
})

test('a copy into a job has no folder of a node, and says so', async (t) => {
  const { dir, nodes } = await project(t)
  const { files, notes, stream } = await openUpload(dir)
  await stream.return(undefined)
  t.deepEqual([files, notes.length], [1, nodes.length])
  for (const note of notes) t.regex(note, STAYS)
  const node = join(dir, '0.2.0', 'requester')
  // The second one is left if the node dies while it writes.
  const tokens = [join(node, 'hub-tokens.json'), join(node, 'hub-tokens.json.new')]
  for (const file of tokens) writeFileSync(file, '{"https://huggingface.co":"hf_secret"}')
  for (const path of [node, join(node, 'identity.key'), ...tokens])
    await t.throwsAsync(openUpload(path), { message: /Swarm node/ })
})
