import { randomInt } from 'node:crypto'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { crc32 } from 'node:zlib'
import test, { type ExecutionContext } from 'ava'
import { createRng } from '../../../../protocol/rng.ts'
import { deleteFolder } from '../../../machine/privileged/host/remove-folder.ts'
import { packDirectory } from '../../archive/pack.ts'
import { compressEntries, FRAME_END } from '../../archive/segments.ts'
import { entryHeader } from '../../archive/write-tar.ts'
import { bytesFrom, projectFile, writeProject } from './_projects.ts'
import { UploadCache } from './cache.ts'

function pathsIn(dir: string): string[] {
  return fs
    .readdirSync(dir, { withFileTypes: true })
    .flatMap((entry) => [join(dir, entry.name), ...(entry.isDirectory() ? pathsIn(join(dir, entry.name)) : [])])
}

function describe(dir: string): string[] {
  return pathsIn(dir).map((path) => {
    const info = fs.lstatSync(path)
    const content = info.isFile() ? crc32(fs.readFileSync(path)) : info.isDirectory() ? '/' : fs.readlinkSync(path)
    return `${path.slice(dir.length)} ${info.mode & 0o100} ${Math.round(info.mtimeMs)} ${content}`
  })
}

function provider(t: ExecutionContext, maxBytes = 1e9) {
  const into = fs.mkdtempSync(join(tmpdir(), 'swarm-trees-'))
  t.teardown(async () => await deleteFolder(into))
  const dir = join(into, 'project')
  writeProject(dir, 200)
  const options = {
    dir: join(into, 'cache'),
    trash: join(into, 'trash'),
    maxBytes,
    now: Date.now,
    onChange: () => {},
    client: undefined as never
  }
  const cache = new UploadCache(options)
  const misses: string[] = []
  const alsoFrom: string[] = []
  let clock = 1e9
  const start = async (requester = 'anna', alter = (_file: string) => {}) => {
    // Whole seconds that differ from job to job, so that a stale time shows.
    clock += 1
    for (const path of pathsIn(dir)) if (fs.lstatSync(path).mtimeMs > clock * 1000) fs.lutimesSync(path, clock, clock)
    const scratch = fs.mkdtempSync(join(into, 'lease-'))
    const workDir = fs.mkdtempSync(join(scratch, 'work-'))
    const { file } = await packDirectory(dir, { into: scratch, alsoFrom })
    alter(file)
    const onMiss = ({ message }: Error) => void misses.push(message)
    const end = await cache.unpack({ requester, file, workDir, scratch, onMiss, signal: new AbortController().signal })
    t.deepEqual(describe(workDir), describe(dir))
    return { workDir, end, inode: fs.statSync(projectFile(workDir, 180)).ino }
  }
  const run = async (requester?: string): Promise<number> => {
    const { end, inode } = await start(requester)
    await end()
    return inode
  }
  return { dir, alsoFrom, cache, options, misses, start, run, kept: () => fs.globSync(join(options.dir, '*')) }
}

test('after random edits, the tree equals the directory, and an unchanged file was not written again', async (t) => {
  const { dir, run, misses, kept } = provider(t)
  const seed = randomInt(2 ** 32)
  t.log(`seed ${seed}`)
  const rng = createRng(seed)
  const top = join(dir, 'edited')
  fs.mkdirSync(top)
  const inode = await run()
  for (let step = 0; step < 100; step++) {
    const folders = [top, ...pathsIn(top).filter((path) => fs.lstatSync(path).isDirectory())]
    const path = join(folders[rng.below(folders.length)] ?? top, ['a', 'b', 'ü c'][rng.below(3)] ?? '')
    const write = (size: number) =>
      fs.writeFileSync(path, bytesFrom(`${step}`, size), { mode: step % 2 ? 0o755 : 0o644 })
    const edits = [
      () => write(rng.below(9000)),
      () => write(step % 4 === 0 ? 1_500_000 : 0),
      () => fs.mkdirSync(join(path, 'a'), { recursive: true }),
      () => fs.symlinkSync('a', path),
      () => fs.renameSync(pathsIn(dirname(path))[0] ?? fs.mkdtempSync(path), path),
      () => {}
    ]
    fs.rmSync(path, { recursive: true, force: true })
    edits[rng.below(edits.length)]?.()
    if (step % 4 === 3) t.is(await run(), inode)
  }
  t.deepEqual([misses, kept().length], [[], 1])
})

test('a tree that was changed, even with the same size and mtime, is not used again', async (t) => {
  const { start, run, misses } = provider(t)
  const { workDir, end } = await start()
  const { mtime } = fs.statSync(projectFile(workDir, 7))
  fs.writeFileSync(projectFile(workDir, 7), 'spoiled', { flag: 'r+' })
  fs.utimesSync(projectFile(workDir, 7), mtime, mtime)
  await end()
  await run()
  t.deepEqual(misses, ['the cached directory was changed'])
})

test('a directory stays when one of two sources no longer has it', async (t) => {
  const { dir, alsoFrom, run } = provider(t)
  for (const top of [dir, `${dir}-more`]) fs.mkdirSync(join(top, 'out'), { recursive: true })
  await run()
  alsoFrom.push(`${dir}-more`)
  await run()
  alsoFrom.pop()
  await run()
})

test('an entry below a link of the cached tree is refused, as in a whole archive', async (t) => {
  const { dir, start, run } = provider(t)
  fs.symlinkSync('..', join(dir, 'part0', 'up'))
  await run()
  const entry = entryHeader({ path: 'part0/up/out', type: 'link', sizeBytes: 0, target: '../..' }, fs.statSync(dir))
  const append = (file: string): void => {
    fs.truncateSync(file, fs.statSync(file).size - FRAME_END.length)
    fs.appendFileSync(file, Buffer.concat([compressEntries(entry), FRAME_END]))
  }
  await t.throwsAsync(start('anna', append), { message: /inside part0\/up, which is not a directory/ })
})

test('jobs at the same time and requesters share nothing, and a deletion also covers running jobs', async (t) => {
  const { cache, start, run, kept } = provider(t)
  const inode = await run()
  t.not(await run('ben'), inode)
  const first = await start()
  const second = await start()
  t.deepEqual([first.inode === inode, second.inode === inode], [true, false])
  await first.end()
  await cache.forget('anna')
  await second.end()
  t.is(kept().length, 1)
})

test('trees stay within the limit, and a new process deletes them', async (t) => {
  const { options, run, kept } = provider(t, 7e6)
  for (const requester of ['anna', 'ben']) await run(requester)
  t.is(kept().length, 1)
  await new UploadCache(options).sweep()
  t.deepEqual(kept(), [])
})
