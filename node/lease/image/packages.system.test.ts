import { existsSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import type { RawEntry } from '../../files/archive/_tar.ts'
import { debOf } from '../../files/debian/_mirror.ts'
import { whyNot } from '../../machine/privileged/_lab.ts'
import { Sandboxes } from '../../machine/privileged/_sandboxes.ts'
import { LayerStore } from './layer-store.ts'

const reason = await whyNot()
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
  t.deepEqual(readdirSync(join(layer, 'usr/bin')).toSorted(), ['new', 'old', 'sing'])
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
