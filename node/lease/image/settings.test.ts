import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { rejectMuslImage, readSettings } from './settings.ts'

const ARCHITECTURE = process.arch === 'x64' ? 'amd64' : process.arch

const configOf = (config: unknown) => JSON.stringify({ os: 'linux', architecture: ARCHITECTURE, config })

/** A folder with these files. */
const newFolder = (t: ExecutionContext, files: Record<string, string> = {}) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-layer-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), text)
  }
  return folder
}

test('an image says how its programs start, and one that says nothing is fine too', (t) => {
  const config = { Env: ['A=b=c', 'no variable'], Entrypoint: ['/run', 'x'], WorkingDir: '/app' }
  t.like(readSettings(configOf(config), []).settings, {
    entrypoint: ['/run', 'x'],
    variables: { A: 'b=c' },
    folder: '/app'
  })
  for (const nothing of [null, {}, { Env: 7, Entrypoint: 'x', WorkingDir: 'relative' }])
    t.like(readSettings(configOf(nothing), []).settings, { entrypoint: [], variables: {}, folder: '/' })
  t.throws(() => readSettings('{}', []), { message: /for no platform/ })
  t.throws(() => readSettings('{"os":"linux","architecture":"mips"}', []), { message: /for linux\/mips/ })
})

test('the user of an image comes from its highest layer with a list of users', (t) => {
  const lower = newFolder(t, { 'etc/passwd': 'ann:x:7:7::/home/old:/bin/sh\n' })
  const upper = newFolder(t, { 'etc/passwd': 'ann:x:7:7::/home/new:/bin/sh\n' })
  const { user } = readSettings(configOf({ User: 'ann' }), [newFolder(t), upper, lower]).settings
  t.deepEqual(user, { name: 'ann', home: '/home/new' })
})

test('links in a layer lead to no file of this host', (t) => {
  const host = newFolder(t, { passwd: 'ann:x:7:7::/home/secret:/bin/sh\n', 'ld-linux-x86-64.so.2': '' })
  const layer = newFolder(t, { 'usr/lib/ld-musl-x86_64.so.1': '' })
  for (const link of ['etc', 'lib', 'lib64']) symlinkSync(host, join(layer, link))
  t.is(readSettings(configOf({ User: 'ann' }), [layer]).settings.user.name, 'job')
  t.throws(() => rejectMuslImage([layer]), { message: /musl/ })
  // A file in the place of a folder is no reason to fail.
  t.is(readSettings(configOf({ User: 'ann' }), [newFolder(t, { etc: '' })]).settings.user.name, 'job')
})

test('an image with the usual C library can use CUDA, also if it has musl beside it', (t) => {
  const layers = [
    newFolder(t, { 'lib/ld-musl-x86_64.so.1': '' }),
    newFolder(t, { 'usr/lib64/ld-linux-x86-64.so.2': '' })
  ]
  t.notThrows(() => rejectMuslImage(layers))
})
