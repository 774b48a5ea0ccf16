import { execFileSync } from 'node:child_process'
import { hash, randomInt } from 'node:crypto'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { createRng } from '../../../../protocol/rng.ts'
import { openRanges } from '../../../core/disk/ranges.ts'
import { deleteFolder } from '../../../machine/privileged/host/remove-folder.ts'
import { PackCache } from '../../archive/pack-cache.ts'
import { type PackedArchive, packDirectory } from '../../archive/pack.ts'
import { assemble, openPatched } from '../../archive/patch/patch-file.ts'
import { bytesFrom, counted, projectFile, writeProject } from './_projects.ts'
import { UploadCache } from './cache.ts'
import { sendPatch } from './patch.ts'

const FILES = 300
const DAY_MS = 86_400_000

function listing(dir: string): string {
  const script = "find . -mindepth 1 -printf '%p %y %m %l %Ts\\n' | LC_ALL=C sort"
  return execFileSync('sh', ['-c', script], { cwd: dir, encoding: 'utf8' })
}

function filesOf({ parts }: PackedArchive) {
  return parts && { base: parts.base.file, patch: parts.patch.file }
}

function nodes(t: ExecutionContext, packAheadMs = 3_600_000) {
  const top = fs.mkdtempSync(join(tmpdir(), 'swarm-patch-'))
  const dir = join(top, 'project')
  const links = fs.mkdtempSync(join(top, 'links-'))
  const packCache = new PackCache(() => Date.now() + packAheadMs, links)
  t.teardown(async () => {
    packCache.stop()
    // The cache may still be emptying its trash, and `rmSync` gives up when a file disappears under it.
    await deleteFolder(top)
  })
  writeProject(dir, FILES)
  const state = { aheadMs: 0, sentBytes: 0, misses: [] as string[], alter: (piece: Buffer) => piece }
  const packed = new Map<string, PackedArchive>()
  const cache = new UploadCache({
    dir: join(top, 'cache'),
    trash: join(top, 'trash'),
    maxBytes: 1e9,
    now: () => Date.now() + state.aheadMs,
    onChange: () => {},
    client: {
      async upload(_, { sha256 }, __, receive) {
        const one = packed.get(sha256) as PackedArchive
        const files = filesOf(one)
        await using archive = await (files === undefined ? openRanges(one.file) : openPatched(files))
        const altered = { ...archive, read: async (range: never) => state.alter(await archive.read(range)) }
        const [result, bytes] = await counted(
          async (channel) => await sendPatch(channel, one.groupList as Buffer, altered as typeof archive),
          receive
        )
        state.sentBytes = bytes
        return result
      }
    }
  })
  const pack = async (): Promise<PackedArchive> => {
    const archive = await packDirectory(dir, {
      into: fs.mkdtempSync(join(top, 'job-')),
      cache: packCache,
      mayPatch: true
    })
    packed.set(archive.sha256, archive)
    return archive
  }
  /** Checks that the job sees the directory. */
  const start = async ({ requester = 'anna', signed = '' } = {}) => {
    const archive = await pack()
    const scratch = fs.mkdtempSync(join(top, 'lease-'))
    const workDir = fs.mkdtempSync(join(scratch, 'work-'))
    const onMiss = ({ message }: Error) => void state.misses.push(message)
    const job = { requester, workDir, scratch, onMiss, signal: new AbortController().signal }
    const groupList = signed || hash('sha256', archive.groupList as Buffer)
    const patched = await cache.patch({ ...job, job: '', attempt: 1, archive, groupList })
    const files = filesOf(archive)
    if (patched === undefined && files !== undefined) await assemble(files, archive, archive.file)
    const end = patched ?? (await cache.unpack({ ...job, file: archive.file }))
    execFileSync('diff', ['-r', '--no-dereference', dir, workDir])
    t.is(listing(workDir), listing(dir))
    return { archive, scratch, workDir, end, isPatched: patched !== undefined }
  }
  const run = async (options?: Parameters<typeof start>[0]) => {
    const started = await start(options)
    await started.end()
    return started
  }
  const edit = (index: number): void => fs.appendFileSync(projectFile(dir, index), 'one more line\n')
  return { top, dir, links, packCache, cache, state, pack, start, run, edit }
}

for (const [age, aheadMs] of [
  ['recent', 0],
  ['old', 3_600_000]
] as const)
  test(`after random edits of ${age} files, the tree equals the directory and patches stay small`, async (t) => {
    const { top, dir, links, state, run, edit } = nodes(t, aheadMs)
    const seed = randomInt(2 ** 32)
    t.log(`seed ${seed}`)
    const rng = createRng(seed)
    await run()
    const bases = new Set<string>()
    const patched = [] as boolean[]
    for (let step = 0; step < 24; step++) {
      const [path, other] = [0, 1].map(() => join(dir, `part${rng.below(2)}`, `new${rng.below(3)}`)) as [string, string]
      const changes = [
        () => fs.writeFileSync(path, bytesFrom(`${step}`, rng.below(9000)), { mode: step % 2 ? 0o755 : 0o644 }),
        () => fs.mkdirSync(join(path, 'inner'), { recursive: true }),
        () => fs.symlinkSync('file0.txt', path),
        () => fs.lstatSync(other, { throwIfNoEntry: false }) && fs.renameSync(other, path),
        () => fs.chmodSync(projectFile(dir, rng.below(FILES)), 0o755),
        () => {}
      ]
      fs.rmSync(path, { recursive: true, force: true })
      changes[rng.below(changes.length)]?.()
      for (let edits = 0; edits < 3; edits++) edit(rng.below(FILES))
      const { archive, isPatched } = await run()
      patched.push(isPatched)
      bases.add(archive.parts?.base.sha256 ?? archive.sha256)
      t.true((archive.parts?.patch.sizeBytes ?? 0) < archive.sizeBytes / 8)
      if (step % 6 === 0) t.is(archive.sha256, (await packDirectory(dir, { into: top })).sha256)
    }
    t.deepEqual(state.misses, [])
    t.true(patched.filter(Boolean).length >= 12 && patched.includes(false), patched.join())
    t.true(bases.size > 1 && bases.size < 8, `${bases.size} bases`)
    t.is(fs.readdirSync(links).length, 1)
  })

test('an edit that keeps size and mtime is sent, and earlier edits are not sent again', async (t) => {
  const { dir, state, run, edit } = nodes(t)
  fs.utimesSync(projectFile(dir, 1), 1e9, 1e9)
  await run()
  for (const index of [2, 100, 200]) edit(index)
  await run()
  fs.writeFileSync(projectFile(dir, 1), 'same size and mtime', { flag: 'r+' })
  fs.utimesSync(projectFile(dir, 1), 1e9, 1e9)
  t.like(await run(), { isPatched: true })
  t.true(state.sentBytes < 20_000, `${state.sentBytes} bytes`)
})

test('a provider takes only what the award names, and only into an unchanged tree of that requester', async (t) => {
  const { state, start, run, edit } = nodes(t)
  await run()
  t.like(await run({ requester: 'ben' }), { isPatched: false })
  t.like(await run({ signed: '0'.repeat(64) }), { isPatched: false })
  const { workDir, end } = await start()
  fs.writeFileSync(projectFile(workDir, 7), 'spoiled', { flag: 'r+' })
  await end()
  t.like(await run(), { isPatched: false })
  edit(1)
  state.alter = (piece) => piece.fill(0, 200, 210)
  t.like(await run(), { isPatched: false })
  edit(1)
  state.alter = () => {
    throw new Error('cut')
  }
  t.like(await run(), { isPatched: false })
  t.deepEqual(state.misses, [
    'the group list is not that of the award',
    'the cached directory was changed',
    'the cached archive is damaged',
    'cut'
  ])
})

test('jobs at the same time have their own trees, and a deletion removes earlier files from a running one', async (t) => {
  const { cache, start, run, edit } = nodes(t)
  await run()
  edit(1)
  const first = await start()
  edit(2)
  t.deepEqual([first.isPatched, (await start()).isPatched], [true, false])
  await cache.forget('anna')
  t.deepEqual(fs.readdirSync(join(first.scratch, 'tree')), [])
  await first.end()
  t.like(await run(), { isPatched: false })
})

test('patches do not prolong how long a provider keeps the files of an earlier job', async (t) => {
  const { top, cache, state, run } = nodes(t)
  await run()
  state.aheadMs = DAY_MS / 2
  t.like(await run(), { isPatched: true })
  state.aheadMs = 7.25 * DAY_MS
  await cache.sweep()
  t.deepEqual(fs.readdirSync(join(top, 'cache')), [])
})

test('a job keeps its base when the cache lets go of it, and a damaged base is noticed', async (t) => {
  const { top, dir, links, packCache, pack, edit } = nodes(t)
  fs.rmSync((await pack()).file)
  edit(1)
  const archive = await pack()
  const files = filesOf(archive) as NonNullable<ReturnType<typeof filesOf>>
  const expected = await packDirectory(dir, { into: top })
  packCache.stop()
  t.deepEqual(fs.readdirSync(links), [])
  await assemble(files, archive, archive.file)
  execFileSync('cmp', [archive.file, expected.file])

  const spoil = (file: string): void => fs.writeFileSync(file, Buffer.alloc(100_000), { flag: 'r+' })
  spoil(files.base)
  await t.throwsAsync(assemble(files, archive, archive.file), { message: /is damaged; submit the job again/ })
  spoil((await pack()).file)
  edit(1)
  execFileSync('cmp', [(await pack()).file, (await packDirectory(dir, { into: top })).file])
})

test('a password is found in a file that was checked before, also with the same size and mtime', async (t) => {
  const { dir, pack } = nodes(t)
  const write = (text: string): void => {
    fs.writeFileSync(join(dir, 'pip.conf.sh'), `INDEX=https://${text}@index.invalid/simple\n`)
    fs.utimesSync(join(dir, 'pip.conf.sh'), 1e9, 1e9)
  }
  write('anna-k3jd82hs')
  t.is((await pack()).secrets, undefined)
  write('anna:k3jd82hs')
  for (let round = 0; round < 2; round++) t.like((await pack()).secrets, [{ formats: ['urlPassword'] }])
})
