import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import test from 'ava'
import type { RawEntry } from '../../files/archive/_tar.ts'
import { debOf } from '../../files/debian/_mirror.ts'
import { unavailableReason } from '../../machine/privileged/_lab.ts'
import { Sandboxes } from '../../machine/privileged/_sandboxes.ts'
import { LayerStore } from './layer-store.ts'

const reason = await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, bubblewrap${reason === '' ? '' : `: ${reason}`}]`

const sandboxes = new Sandboxes('q')
const { signal } = new AbortController()
test.after.always(() => sandboxes.close())

/** Unpacks packages, and returns the folder with what they add. */
async function unpack(packages: Buffer[], maxBytes = 1e9): Promise<string> {
  const dir = sandboxes.newFolder()
  const store = new LayerStore({ dir, maxBytes, privileged: sandboxes.privileged })
  await store.open()
  const files = async function* () {
    for (const [index, bytes] of packages.entries()) {
      writeFileSync(join(dir, `${index}.deb`), bytes)
      yield join(dir, `${index}.deb`)
    }
  }
  const sizeBytes = packages.reduce((sum, { length }) => sum + length, 0)
  return join(store.folder, await store.add('packages', { name: 'git 2.39', sizeBytes, files }, 'job', signal))
}

real(`${NEEDS} packages are unpacked into one /usr, and their scripts are read but not run`, async (t) => {
  const script = `#!/bin/sh
touch /build/layer/usr/ran
tools='talk sing'
base=/usr/lib/choir
for tool in $tools; do
  update-alternatives --install /usr/bin/$tool $tool \\
    $base/bin/$tool 50
done
update-alternatives --install /usr/lib/libsong.so.3 libsong.so.3 /usr/lib/choir/libsong.so.3 10
update-alternatives --install /bin/nc nc /bin/old 50
`
  const file = (path: string): RawEntry => ({ path, content: path, mode: 0o755 })
  const first = [file('./usr/lib/choir/bin/sing'), file('./usr/lib/choir/libsong.so.3'), file('./bin/old')]
  const second = [
    file('./usr/bin/new'),
    file('./etc/choir/settings'),
    file('./var/lib/state'),
    file('./usr/share/doc/x/y')
  ]
  const layer = await unpack([debOf({ files: first, script }), debOf({ files: second })])
  t.deepEqual(readdirSync(layer), ['usr'])
  t.deepEqual(readdirSync(join(layer, 'usr/bin')).toSorted(), ['nc', 'new', 'old', 'sing'])
  t.is(readlinkSync(join(layer, 'usr/bin/nc')), '/usr/bin/old')
  t.is(readlinkSync(join(layer, 'usr/bin/sing')), '/usr/lib/choir/bin/sing')
  t.is(readlinkSync(join(layer, 'usr/lib/libsong.so.3')), '/usr/lib/choir/libsong.so.3')
  t.is(readFileSync(join(layer, 'usr/lib/swarm/etc/choir/settings'), 'utf8'), './etc/choir/settings')
  t.false(existsSync(join(layer, 'usr/ran')) || existsSync(join(layer, 'usr/share/doc/x/y')))
})

real(`${NEEDS} what is no package, leads outside or unpacks to too much is refused`, async (t) => {
  const outside = join(sandboxes.newFolder(), 'made')
  await t.throwsAsync(unpack([Buffer.from('no package')]), {
    code: 'ERR_IMAGE_BROKEN',
    message: /not a Debian package/
  })
  const link = debOf({
    files: [
      { path: './usr/up', type: '2', target: join(outside, '..') },
      { path: './usr/up/made', content: 'x' }
    ]
  })
  await t.throwsAsync(unpack([link]), { code: 'ERR_IMAGE_BROKEN', message: /made/ })
  t.false(existsSync(outside))
  const bomb = debOf({ files: [{ path: './usr/zeros', content: Buffer.alloc(64e6) }] })
  await t.throwsAsync(unpack([bomb], 20e6), {
    code: 'ERR_IMAGE_FULL',
    message: /git 2\.39 unpacks to more than 19 MiB/
  })
})

real(`${NEEDS} a download that ends between two packages leaves no layer for later jobs`, async (t) => {
  const dir = sandboxes.newFolder()
  const store = new LayerStore({ dir, maxBytes: 1e9, privileged: sandboxes.privileged })
  await store.open()
  const files = async function* (): AsyncGenerator<string> {
    writeFileSync(join(dir, 'first.deb'), debOf({ files: [{ path: './usr/bin/first', content: 'x' }] }))
    yield join(dir, 'first.deb')
    await delay(500)
    throw new Error('the download was ended')
  }
  const added = store.add('packages', { name: 'git 2.39', sizeBytes: 1000, files }, 'job', signal)
  await t.throwsAsync(added, { message: /the download was ended/ })
  t.deepEqual(readdirSync(store.folder), [])
})

real(`${NEEDS} find_library finds the libraries of packages, and the host's as before`, async (t) => {
  // The host's zlib under another name of the same length.
  const [, zlib = ''] = /\tlibz\.so\.1 \(libc6,.* => (.*)/.exec(execFileSync('/sbin/ldconfig', ['-p']).toString()) ?? []
  const library = (name: string): Buffer =>
    Buffer.from(readFileSync(zlib, 'latin1').replaceAll('libz.so.1', name), 'latin1')
  const files = [
    { path: `.${dirname(zlib)}/libJ.so.7`, content: library('libJ.so.7') },
    { path: './usr/lib/choir/libK.so.2', content: library('libK.so.2') },
    { path: './usr/lib/choir/libz.so.1', content: library('libz.so.1') },
    { path: './etc/ld.so.conf.d/choir.conf', content: '/usr/lib/choir\n' }
  ]
  const layer = await unpack([debOf({ files })])
  const { name } = await sandboxes.create()
  const listed = async (): Promise<string[]> =>
    (await sandboxes.sh(name, '/sbin/ldconfig -p | grep "=>"')).output.split('\n')
  const before = await listed()
  await sandboxes.privileged.attachPackages(name, { store: dirname(layer), layer: basename(layer) })
  const program = `from ctypes import CDLL, util
for name in 'JK': print(util.find_library(name), CDLL(util.find_library(name)).crc32(0, b'', 0))`
  t.is((await sandboxes.sh(name, `python3 -c "${program}"; ls -A /tmp`)).output, 'libJ.so.7 0\nlibK.so.2 0\n')
  const after = await listed()
  t.deepEqual(
    before.filter((line) => !after.includes(line)),
    []
  )
  t.false(after.find((line) => line.startsWith('\tlibz.so.1 '))?.includes('choir'))
})

real(`${NEEDS} the dot of Graphviz becomes a script that lists its plugins first`, async (t) => {
  const files: RawEntry[] = [
    { path: './usr/sbin/libgvc6-config-update', content: 'program', mode: 0o755 },
    { path: './usr/bin/dot', type: '2', target: '../sbin/libgvc6-config-update' }
  ]
  const layer = await unpack([debOf({ files })])
  t.regex(readFileSync(join(layer, 'usr/bin/dot'), 'utf8'), /config-update -c .*exec -a "\$0"/s)
  t.is(readFileSync(join(layer, 'usr/sbin/libgvc6-config-update'), 'utf8'), 'program')
})
