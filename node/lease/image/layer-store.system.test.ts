import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, lstatSync, mkdirSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { gzipSync, zstdCompressSync } from 'node:zlib'
import test from 'ava'
import { rawTar } from '../../files/archive/_tar.ts'
import { miniImage } from '../../files/images/_mini-image.ts'
import { savedImages } from '../../files/images/file/_saved.ts'
import { findTool } from '../../machine/privileged/host/command.ts'
import { unavailableReason } from '../../machine/privileged/_lab.ts'
import { Sandboxes } from '../../machine/privileged/_sandboxes.ts'
import { LayerStore } from './layer-store.ts'

const reason = await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, bubblewrap${reason === '' ? '' : `: ${reason}`}]`

const sandboxes = new Sandboxes('l')
const { signal } = new AbortController()
test.after.always(() => sandboxes.close())

const newStore = async (maxBytes = 1e9, dir = sandboxes.newFolder()) => {
  const store = new LayerStore({ dir, maxBytes, privileged: sandboxes.privileged })
  await store.open()
  return { store, dir }
}

/** Adds a layer with these entries, and returns its folder. */
const add = async (store: LayerStore, entries: Parameters<typeof rawTar>[0], { holder = 'job', ending = '' } = {}) => {
  const packed = { '': (tar: Buffer) => tar, '.gz': gzipSync, '.zst': zstdCompressSync }[ending]!(rawTar(entries))
  const file = join(sandboxes.newFolder(), 'layer')
  writeFileSync(file, packed)
  const key = await store.add(packed.toString('hex'), { name: `layers/000.tar${ending}`, file }, holder, signal)
  return join(store.folder, key)
}

real(
  `${NEEDS} a layer's files belong to root, and its marks for deleted files become those of the kernel`,
  async (t) => {
    const { store } = await newStore()
    const folder = await add(
      store,
      [
        { path: 'etc/', type: '5', mode: 0o755 },
        { path: 'etc/.wh.old', content: '' },
        { path: 'opt/.wh..wh..opq', content: '' },
        { path: 'srv/.wh..wh.plnk', content: '' },
        { path: 'srv/.wh.again', content: '' },
        { path: 'srv/again/new', content: 'new' },
        { path: 'root/closed', content: 'readable', mode: 0 },
        { path: 'bin/su', content: '#!/bin/sh', mode: 0o4755 },
        { path: 'run.sh', content: '', mode: 0o111 }
      ],
      { ending: '.gz' }
    )
    const at = (path: string) => lstatSync(join(folder, path))
    t.deepEqual([at('etc/old').isCharacterDevice(), at('etc/old').rdev], [true, 0])
    const opaque = execFileSync(
      'python3',
      [
        '-c',
        'import os, sys; print(*[os.getxattr(p, "user.overlay.opaque") for p in sys.argv[1:]])',
        join(folder, 'opt'),
        join(folder, 'srv/again')
      ],
      { encoding: 'utf8' }
    )
    t.is(opaque, "b'y' b'y'\n")
    t.deepEqual(readdirSync(join(folder, 'srv')), ['again'])
    t.is(at('root/closed').mode & 0o777, 0o600)
    t.deepEqual([at('bin/su').uid, at('bin/su').mode & 0o7777, at('run.sh').mode & 0o777], [0, 0o755, 0o711])
    t.is(at('etc').mode & 0o777, 0o755)
  }
)

real(`${NEEDS} devices are left out, and nothing of a layer gets out of its folder`, async (t) => {
  const outside = join(sandboxes.newFolder(), 'victim')
  const { store } = await newStore()
  const folder = await add(store, [
    { path: 'dev/null', type: '3', mode: 0o666 },
    { path: 'var/chroot/dev/zero', type: '3', mode: 0o666 },
    { path: 'link', type: '2', target: outside },
    { path: '.wh.link2', content: '' },
    { path: '.wh...', content: '' },
    { path: 'file', content: 'fine' }
  ])
  t.deepEqual(readdirSync(folder).toSorted(), ['file', 'link', 'link2', 'var'])
  t.is(readFileSync(join(folder, 'file'), 'utf8'), 'fine')
  const up = [
    { path: 'up', type: '2', target: '../../..' },
    { path: 'up/made', content: 'x' }
  ]
  await t.throwsAsync(add(store, up), { code: 'ERR_IMAGE_BROKEN', message: /up\/made/ })
  t.false(existsSync(outside))
})

real(`${NEEDS} a broken layer is refused, and so is one that unpacks to a thousand times its size`, async (t) => {
  const { store, dir } = await newStore(20e6)
  const file = join(sandboxes.newFolder(), 'broken')
  writeFileSync(file, gzipSync(Buffer.from('no archive'.repeat(1000))))
  const broken = { name: 'layers/000.tar.gz', file }
  await t.throwsAsync(store.add('a', broken, 'job', signal), { code: 'ERR_IMAGE_BROKEN', message: /layers\/000/ })
  const bomb = [{ path: 'zeros', content: Buffer.alloc(64e6) }]
  await t.throwsAsync(add(store, bomb, { ending: '.zst' }), { code: 'ERR_IMAGE_FULL', message: /19 MiB/ })
  t.deepEqual([readdirSync(store.folder), readdirSync(dir).filter((name) => name.startsWith('unpacking'))], [[], []])
})

real(`${NEEDS} layers that no job uses make room for others, the least recently used first`, async (t) => {
  const layer = (name: string) => [{ path: name, content: Buffer.alloc(4e6) }]
  const { store, dir } = await newStore(10e6)
  const one = await add(store, layer('one'), { holder: 'a' })
  const two = await add(store, layer('two'), { holder: 'b' })
  await store.save('d'.repeat(64), { layers: [one, two].map((folder) => folder.split('/').at(-1)!), config: '{}' })
  t.is((await store.find('d'.repeat(64), 'c'))?.layers.length, 2)
  await t.throwsAsync(add(store, layer('three')), { code: 'ERR_IMAGE_FULL' })
  for (const holder of ['a', 'b', 'c']) await store.release(holder)
  t.is(await add(store, layer('one'), { holder: 'a' }), one)
  const three = await add(store, layer('three'))
  t.deepEqual(readdirSync(store.folder).toSorted(), [one, three].map((folder) => folder.split('/').at(-1)).toSorted())
  t.is(await store.find('d'.repeat(64), 'c'), undefined, 'the image is no longer complete')
  mkdirSync(join(dir, 'unpacking-x'))
  const { store: reopened } = await newStore(10e6, dir)
  t.is(reopened.usedBytes, store.usedBytes)
  t.false(readdirSync(dir).includes('unpacking-x'))
})

/** A file with a packed layer. */
const layerFile = (name: string, bytes: Buffer) => {
  const file = join(sandboxes.newFolder(), 'layer')
  writeFileSync(file, bytes)
  return { name, file }
}

real(`${NEEDS} layers that arrive together share the room, and may unpack to any multiple of their size`, async (t) => {
  const { store } = await newStore(300e6)
  const large = [{ path: 'zeros', content: Buffer.alloc(280e6) }]
  const folders = await Promise.all([
    add(store, large, { ending: '.zst' }),
    ...['a', 'b'].map(async (path) => await add(store, [{ path, content: path }]))
  ])
  t.is(lstatSync(join(folders[0], 'zeros')).size, 280e6)
  await t.throwsAsync(add(store, [{ path: 'more', content: Buffer.alloc(30e6) }], { ending: '.zst' }), {
    code: 'ERR_IMAGE_FULL'
  })
  t.is(readdirSync(store.folder).length, 3)
})

real(`${NEEDS} a layer is unpacked although an earlier attempt has left its folder`, async (t) => {
  const { store, dir } = await newStore()
  const { store: late } = await newStore(1e9, dir)
  const folder = await add(store, [{ path: 'file', content: 'x' }])
  t.is(await add(late, [{ path: 'file', content: 'x' }]), folder)
})

real(
  `${NEEDS} all members of a gzip layer are unpacked, and a layer that breaks between two files is refused`,
  async (t) => {
    const { store } = await newStore()
    const tar = rawTar(['a', 'b'].map((path) => ({ path, content: Buffer.alloc(10_240 - 512, path) })))
    const parts = [tar.subarray(0, 10_240), tar.subarray(10_240)]
    const key = await store.add(
      'gz',
      layerFile('0.tar.gz', Buffer.concat(parts.map((part) => gzipSync(part)))),
      'job',
      signal
    )
    t.deepEqual(readdirSync(join(store.folder, key)).toSorted(), ['a', 'b'])
    const cut = Buffer.concat([zstdCompressSync(parts[0]!), zstdCompressSync(parts[1]!).subarray(0, 8)])
    await t.throwsAsync(store.add('cut', layerFile('0.tar.zst', cut), 'job', signal), { code: 'ERR_IMAGE_BROKEN' })
  }
)

const withSkopeo = findTool('skopeo') === undefined ? test.serial.skip : real
withSkopeo(`${NEEDS} [needs skopeo] a zstd:chunked layer has the files that tar finds in the original`, async (t) => {
  const dir = sandboxes.newFolder()
  const tar = rawTar(Array.from({ length: 300 }, (_, at) => ({ path: `lib/${at}`, content: randomBytes(at * 40) })))
  writeFileSync(join(dir, 'in.tar'), savedImages('old docker', [miniImage([tar], { packing: 'none' })], ['a:1']))
  const packing = ['--format', 'oci', '--dest-compress', '--dest-compress-format', 'zstd:chunked']
  execFileSync('skopeo', ['copy', '-q', '--insecure-policy', ...packing, 'docker-archive:in.tar', 'dir:out'], {
    cwd: dir
  })
  const { layers } = JSON.parse(readFileSync(join(dir, 'out/manifest.json'), 'utf8')) as {
    layers: [{ digest: string }]
  }
  const { store } = await newStore()
  const file = join(dir, 'out', layers[0].digest.replace('sha256:', ''))
  const key = await store.add('chunked', { name: '0.tar.zst', file }, 'job', signal)
  execFileSync('tar', ['-x'], { cwd: dir, input: tar })
  t.is(execFileSync('diff', ['-r', join(dir, 'lib'), join(store.folder, key, 'lib')], { encoding: 'utf8' }), '')
})

real(`${NEEDS} a hard link to a file of a lower layer has that file's content, in each image its own`, async (t) => {
  const { store } = await newStore()
  const odd = "usr/it's: \\ é"
  const upper = layerFile(
    'layers/001.tar',
    rawTar([
      { path: 'bin/one', type: '1', target: 'lib/tool' },
      { path: 'bin/two', type: '1', target: 'bin/one' },
      { path: `${odd} too`, type: '1', target: `./${odd}` },
      { path: 'lib64', type: '1', target: 'lib' },
      { path: 'usr/.wh.tool', content: '' }
    ])
  )
  for (const content of ['first', 'second']) {
    const lower = await add(store, [
      { path: 'usr/tool', content, mode: 0o750 },
      { path: odd, content: 'odd' },
      { path: 'lib', type: '2', target: '/usr' }
    ])
    const key = await store.addAbove([Promise.resolve(basename(lower))], 'upper', upper, 'job', signal)
    const at = (path: string): string => join(store.folder, key, path)
    t.deepEqual([readFileSync(at('bin/two'), 'utf8'), readFileSync(at(`${odd} too`), 'utf8')], [content, 'odd'])
    t.like(lstatSync(at('bin/one')), { nlink: 2, mode: 0o100750 })
    t.is(readlinkSync(at('lib64')), '/usr')
    t.true(lstatSync(at('usr/tool')).isCharacterDevice())
  }
  await t.throwsAsync(store.addAbove([], 'upper', upper, 'job', signal), {
    code: 'ERR_IMAGE_BROKEN',
    message: /hard link to \/lib\/tool, which is not a file of the image/
  })
})
