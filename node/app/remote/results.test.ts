import { spawnSync } from 'node:child_process'
import {
  globSync,
  lutimesSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
  utimesSync
} from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { scratch } from '../../files/data/_sets.ts'
import { earlierBackupNumbers, entriesBelow } from './entries.ts'
import { type FileToSend, joinFiles } from './joined-files.ts'
import { Results } from './results.ts'

async function hostIn(dir: string, name: string) {
  const argumentOf = (path: string): string => JSON.parse(decodeURIComponent(path.split('=')[1] ?? '')) as string
  const link = {
    root: join(dir, name),
    call: async <T>(_: string, path: string) =>
      (await (path.startsWith('/earlier') ? earlierBackupNumbers : entriesBelow)(argumentOf(path))) as T,
    read: async (_: string, __: string, files?: unknown) => joinFiles(JSON.parse(String(files)) as FileToSend[])
  }
  const messages: string[] = []
  const note = (text: string): void => void messages.push(text)
  const results = new Results(link, join(dir, 'records'), { note, warn: note })
  const folder = await results.hostFolder(join(dir, 'swarm-results/map'))
  const write = (files: Record<string, string>): void => {
    mkdirSync(folder, { recursive: true })
    for (const [file, text] of Object.entries(files)) writeFileSync(join(folder, file), text)
  }
  return { folder, messages, write, download: async () => await results.download(folder) }
}

async function laptop(t: ExecutionContext) {
  const dir = await scratch(t)
  const read = (pattern: string): string[] =>
    globSync(join(dir, 'swarm-results', pattern))
      .map((file) => readFileSync(file, 'utf8'))
      .sort()
  return { dir, read, host: await hostIn(dir, 'lab') }
}

test('results that the host moved aside arrive once, whether or not they were downloaded before', async (t) => {
  const { host, read } = await laptop(t)
  host.write({ a: 'january', b: 'winter' })
  await host.download()
  t.regex(host.messages.join(), /downloading 2 files, 13 /)
  renameSync(host.folder, `${host.folder}.earlier-1`)
  host.write({ a: 'february' })
  renameSync(host.folder, `${host.folder}.earlier-2`)
  host.write({ a: 'march' })
  await host.download()
  t.deepEqual(read('map/*'), ['march'])
  t.deepEqual(read('map.earlier-1/*'), ['january', 'winter'])
  t.deepEqual(read('map.earlier-*/*'), ['february', 'january', 'winter'])
})

test('a cleared host and a second host destroy neither results nor edits', async (t) => {
  const { dir, host, read } = await laptop(t)
  host.write({ a: 'first', b: 'dropped', c: 'plain' })
  await host.download()
  writeFileSync(join(dir, 'swarm-results/map/c'), 'edited')
  await host.download()
  t.deepEqual(read('map/c'), ['edited'])
  rmSync(host.folder, { recursive: true })
  host.write({ a: 'second', c: 'new' })
  await host.download()
  const other = await hostIn(dir, 'other')
  other.write({ a: 'the third' })
  await other.download()
  t.deepEqual(read('map/*'), ['the third'])
  t.deepEqual(read('map.earlier-*/*'), ['dropped', 'edited', 'first', 'new', 'second'])
  t.regex(other.messages.join(), /were moved to/)
})

test('a result that is written again with the same content gets no backup', async (t) => {
  const { host, read } = await laptop(t)
  host.write({ a: 'same', b: 'old' })
  for (const name of ['a', 'b']) utimesSync(join(host.folder, name), 1000, 1000)
  await host.download()
  host.write({ a: 'same', b: 'new' })
  await host.download()
  t.deepEqual(read('map/*'), ['new', 'same'])
  t.deepEqual(read('map.earlier-*/*'), ['old'])
})

test('a download keeps times, modes, links and empty directories, and clears up after a killed one', async (t) => {
  const { dir, host } = await laptop(t)
  host.write({ a: 'text' })
  mkdirSync(join(host.folder, 'private/empty'), { recursive: true, mode: 0o700 })
  symlinkSync('../a', join(host.folder, 'private/link'))
  for (const name of ['a', 'private', 'private/empty', 'private/link']) lutimesSync(join(host.folder, name), 1000, 1000)
  const local = join(dir, 'swarm-results/map')
  mkdirSync(local, { recursive: true })
  writeFileSync(join(local, `.swarm-partial-${spawnSync('true').pid}-0`), 'half')
  await host.download()
  t.deepEqual(
    (await entriesBelow(local)).filter(({ path }) => path !== '.gitignore'),
    await entriesBelow(host.folder)
  )
})
