import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { randomBytes } from 'node:crypto'
import test from 'ava'

/** Mounts a small disk at $0, in a namespace of its own, and runs the rest there. */
const ON_SMALL_DISK = ['-rm', 'sh', '-c', 'mount -t tmpfs -o size=1m none "$0" && exec "$@"']
const canMount = spawnSync('unshare', [...ON_SMALL_DISK, '/mnt', 'true']).status === 0
const it = canMount ? test : test.skip

it(`a full disk is named as that, with what to do${canMount ? '' : ' [needs user namespaces]'}`, (t) => {
  const base = mkdtempSync(join(tmpdir(), 'swarm-full-'))
  t.teardown(() => rmSync(base, { recursive: true }))
  const source = join(base, 'source')
  const disk = join(base, 'disk')
  for (const folder of [source, disk]) mkdirSync(folder)
  writeFileSync(join(source, 'noise'), randomBytes(3_000_000))
  const script = `
    const { packDirectory } = await import(${JSON.stringify(new URL('pack.ts', import.meta.url).href)})
    const { readdirSync } = await import('node:fs')
    const into = process.argv[2] + '/blobs'
    const { code, message } = await packDirectory(process.argv[1], { into }).catch((error) => error)
    console.log(code, message, readdirSync(into).length)`
  const run = [disk, process.execPath, '--input-type=module', '-e', script, source, disk]
  const said = execFileSync('unshare', [...ON_SMALL_DISK, ...run], { encoding: 'utf8' })
  t.regex(said, /^ERR_DISK_FULL the disk is full, .*; free some space there, or .* --data-dir 0\n$/)
})
