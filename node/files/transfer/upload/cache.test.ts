import { randomUUID } from 'node:crypto'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { type HeldArchive, heldArchiveBytes } from '../../../../protocol/messages/held-archives.ts'
import { NO_REQUIREMENTS } from '../../../../protocol/messages/messages.ts'
import { deleteFolder } from '../../../machine/privileged/host/remove-folder.ts'
import { packDirectory } from '../../archive/pack.ts'
import { bytesFrom, projectFile, served, writeProject } from './_projects.ts'
import { UploadCache } from './cache.ts'
import { listingOf, sketchOf } from './listing.ts'

const FILES = 200

function provider(t: ExecutionContext, maxBytes = 1e9) {
  const into = fs.mkdtempSync(join(tmpdir(), 'swarm-upload-'))
  t.teardown(async () => await deleteFolder(into))
  const dir = join(into, 'project')
  const file = join(into, 'received')
  const seed = randomUUID()
  t.log(seed)
  writeProject(dir, FILES, seed)
  const state = { held: [] as HeldArchive[], sentBytes: 0, aheadMs: 0 }
  const cache = new UploadCache({
    dir: join(into, 'cache'),
    trash: join(into, 'trash'),
    maxBytes,
    now: () => Date.now() + state.aheadMs,
    onChange: (archives) => void (state.held = archives),
    client: {
      async upload(_, { sha256 }, __, receive) {
        const [result, bytes] = await served(join(into, `${sha256}.tar.zst`), receive)
        state.sentBytes = bytes
        return result
      }
    }
  })
  /** Returns the shares of the archive that the bid claims, and that had to be sent. */
  const upload = async (requester = 'anna') => {
    const archive = await packDirectory(dir, { into })
    const sketch = sketchOf((await listingOf(archive.file)) as Buffer, Buffer.from('the same for all'))
    const needs = { ...NO_REQUIREMENTS, archiveSketch: sketch, archiveBytes: archive.sizeBytes }
    const held = heldArchiveBytes(state.held, { requester, self: 'provider' }, needs) / archive.sizeBytes
    const got = await cache.receive(
      { requester, job: '', attempt: 1, archive, sketch },
      file,
      new AbortController().signal
    )
    if (got?.isComplete === true) t.true(fs.readFileSync(file).equals(fs.readFileSync(archive.file)))
    else fs.copyFileSync(archive.file, file)
    await got?.keep()
    return { held, sent: got?.isComplete === true ? state.sentBytes / archive.sizeBytes : 1 }
  }
  return {
    dir,
    cache,
    state,
    upload,
    kept: () => fs.readdirSync(join(into, 'cache')).map((name) => name.split('.')[0])
  }
}

test('edits, moves and new timestamps upload little', async (t) => {
  const { dir, upload, kept } = provider(t)
  t.deepEqual(await upload(), { held: 0, sent: 1 })
  const edits: Array<[() => unknown, number]> = [
    [() => fs.appendFileSync(projectFile(dir, 7), 'one line\n'), 0.01],
    [() => fs.rmSync(projectFile(dir, 70)), 0.01],
    [() => fs.renameSync(join(dir, 'part1'), join(dir, 'moved')), 0.03],
    [() => fs.globSync(`${dir}/*/*`).map((file) => fs.utimesSync(file, 1e9, 1e9)), 0.08]
  ]
  for (const [edit, most] of edits) {
    edit()
    const { held, sent } = await upload()
    t.true(held > 0.5 && sent < most, `${String(edit)}: held ${held}, sent ${sent}`)
  }
  t.deepEqual(kept(), ['anna'])
})

test('what is left of a much larger directory is not uploaded again, and an unrelated one is fetched whole', async (t) => {
  const { dir, upload } = provider(t)
  for (const part of fs.readdirSync(dir)) fs.rmSync(join(dir, part), { recursive: true })
  fs.writeFileSync(join(dir, 'code'), bytesFrom('code', 40_000))
  fs.writeFileSync(join(dir, 'weights'), bytesFrom('weights', 8 << 20))
  fs.writeFileSync(join(dir, 'z'), 'last')
  await upload()
  fs.rmSync(join(dir, 'weights'))
  const { held, sent } = await upload()
  t.true(sent < 0.05, `held ${held}, sent ${sent}`)
  fs.writeFileSync(join(dir, 'code'), bytesFrom('other', 40_000))
  t.like(await upload(), { sent: 1 })
})

test('requesters share nothing, and the cache is bounded in size and time', async (t) => {
  const { cache, state, upload, kept } = provider(t, 4e6)
  for (const requester of ['anna', 'ben', 'cleo']) t.deepEqual(await upload(requester), { held: 0, sent: 1 })
  t.deepEqual(kept(), ['ben', 'cleo'])
  await cache.forget('ben')
  t.deepEqual(kept(), ['cleo'])
  state.aheadMs = 8 * 86_400_000
  await cache.sweep()
  t.deepEqual([kept(), state.held], [[], []])
})
