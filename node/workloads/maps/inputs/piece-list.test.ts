import { mkdtempSync, readdirSync, readlinkSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { addDigests } from '../reruns/inputs.ts'
import { PieceList } from './piece-list.ts'
import { findSources } from './sources.ts'

function linkOf(fd: string): string {
  try {
    return readlinkSync(`/proc/self/fd/${fd}`)
  } catch {
    return ''
  }
}

test('lines of a file that is deleted meanwhile are still there, and the file is closed with the list', async (t) => {
  const from = mkdtempSync(join(tmpdir(), 'swarm-pieces-'))
  t.teardown(() => rmSync(from, { recursive: true, force: true }))
  const file = join(from, 'lines.txt')
  writeFileSync(file, 'a\nb\nc')
  const list = await PieceList.of(await findSources(['lines.txt'], { from, chunk: 2 }))
  const textOf = async (piece: number): Promise<string> => String((await list.read(piece)).text)
  t.is(await textOf(0), 'a\nb\n')
  rmSync(file)
  t.is(await textOf(1), 'c\n', 'the last line ends like the others')
  list.close()
  await t.throwsAsync(textOf(0), { code: 'ERR_MAP_INPUT' }, 'a late read does not open the file again')
  if (process.platform === 'linux') t.false(readdirSync('/proc/self/fd').some((fd) => linkOf(fd).startsWith(file)))
})

test('an input with a new modification time is read if its content is the same, and refused if not', async (t) => {
  const from = mkdtempSync(join(tmpdir(), 'swarm-pieces-'))
  t.teardown(() => rmSync(from, { recursive: true, force: true }))
  const file = join(from, 'lines.txt')
  writeFileSync(file, 'a\n')
  const sources = await findSources(['lines.txt'], { from, chunk: 1 })
  await addDigests(sources)
  utimesSync(file, 1, 1)
  const list = await PieceList.of(sources)
  t.is(String((await list.read(0)).text), 'a\n')
  list.close()
  writeFileSync(file, 'b\n')
  await t.throwsAsync(PieceList.of(sources), { message: /lines\.txt has changed/ })
})
