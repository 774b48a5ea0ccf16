import { spawn } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { library, scratch } from './_sets.ts'

/** The second write finds the page dirty, so it leaves the file's times as they are. */
const WRITER = `
import mmap, sys
with open(sys.argv[1], "r+b") as file, mmap.mmap(file.fileno(), 0) as mapped:
    mapped[:] = b"old"
    print(flush=True)
    sys.stdin.read()
    mapped[:] = b"new"
    mapped.flush()
`

for (const fileCount of [2, 1000])
  test(`a write through a memory map changes the digest of a dataset with ${fileCount} files`, async (t) => {
    const made = await library(t)
    const root = await scratch(t)
    for (let at = 0; at < fileCount; at++) writeFileSync(join(root, `${at}.bin`), '...')
    const firstDigest = async (): Promise<string | undefined> => (await made.hash(root)).sealed.chunks[0]?.sha256
    const writer = spawn('python3', ['-c', WRITER, join(root, '0.bin')], { stdio: ['pipe', 'pipe', 'inherit'] })
    t.teardown(() => writer.kill())
    await once(writer.stdout, 'data')
    t.is(await firstDigest(), hash('sha256', 'old'))
    writer.stdin.end()
    await once(writer, 'exit')
    t.is(await firstDigest(), hash('sha256', 'new'))
  })
