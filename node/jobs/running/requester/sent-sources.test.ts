import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { zstdDecompressSync } from 'node:zlib'
import test from 'ava'
import { packDirectory } from '../../../files/archive/pack.ts'
import { SENT_FOLDER } from '../../../lease/environment/packages/supplied.ts'
import { withSentSources } from './sent-sources.ts'

test('fetched packages are added to the one frame of an archive, also of an empty one', async (t) => {
  const into = mkdtempSync(join(tmpdir(), 'swarm-sent-'))
  t.teardown(() => rmSync(into, { recursive: true }))
  const name = 'a'.repeat(64)
  const folder = join(into, name)
  const project = join(into, 'project')
  const write = (dir: string, text: string): void => {
    mkdirSync(dir, { recursive: true })
    writeFileSync(join(dir, 'file'), text)
  }
  write(join(folder, SENT_FOLDER, name), 'package;')
  write(project, 'program')
  const contentWith = async (dir: string): Promise<string> => {
    const blob = await packDirectory(dir, { into })
    const { file } = await withSentSources(
      { file: blob.file, blob },
      `# swarm: send ${JSON.stringify({ folder })}`,
      1e6
    )
    return execFileSync('tar', ['xOf', '-'], { input: zstdDecompressSync(readFileSync(file)), encoding: 'utf8' })
  }
  t.is(await contentWith(project), 'package;program')
  t.is(await contentWith(''), 'package;')
})
