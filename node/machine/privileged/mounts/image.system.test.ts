import { execFileSync } from 'node:child_process'
import { chmodSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { unavailableReason } from '../_lab.ts'
import { copyPrograms, Sandboxes } from '../_sandboxes.ts'
import { mountProblem } from './attach.ts'

const sandboxes = new Sandboxes('i')
const { privileged } = sandboxes
const reason = (await unavailableReason()) || ((await mountProblem('image', sandboxes.newFolder())) ?? '')
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, bubblewrap, overlays with mapped users${reason === '' ? '' : `: ${reason}`}]`

test.after.always(() => sandboxes.close())

/** One in 64 keys of the layer store begins like this. */
const UPPER = '-own'

const attachImage = async (name: string, store: string) =>
  await privileged.attachImage(name, { store, layers: [UPPER, 'system', UPPER], files: {} })

/** A store with two layers, of which images here have one twice. The upper one has whatever `fill` puts there. */
const newStore = (fill = (_layer: string): void => {}) => {
  const store = sandboxes.newFolder()
  mkdirSync(join(store, 'system/etc'), { recursive: true })
  copyPrograms(join(store, 'system'), '/bin/sh', '/bin/cat', '/bin/ls', '/usr/bin/id', '/usr/bin/touch')
  writeFileSync(join(store, 'system/etc/release'), 'lower\n')
  writeFileSync(join(store, 'system/etc/secret'), 'for root\n', { mode: 0o600 })
  mkdirSync(join(store, UPPER, 'etc'), { recursive: true })
  writeFileSync(join(store, UPPER, 'etc/release'), 'upper\n')
  fill(join(store, UPPER))
  chmodSync(store, 0o755)
  return store
}

real(`${NEEDS} programs have the root folder of the image, and change it only for their job`, async (t) => {
  const store = newStore()
  const { name } = await sandboxes.create()
  await attachImage(name, store)
  await attachImage(name, store)
  const inImage = { inImage: true, cwd: '/work' }
  const look = 'cat /etc/release /etc/secret train.py; ls /; echo new >/etc/release; touch /made; cat /etc/release'
  const { output, code } = await sandboxes.sh(name, look, inImage)
  t.is(code, 0)
  t.regex(output, /^upper\nfor root\nprint\("work"\)\n/)
  t.regex(output, /\nnew\n$/)
  t.false(/^(image|home|boot|mnt)$/m.test(output), output)
  t.regex(
    (await sandboxes.sh(name, 'ls /made; cat /proc/1/comm; ls /dev/null', inImage)).output,
    /^\/made\n.+\n\/dev\/null/
  )
  t.is(readFileSync(join(store, UPPER, 'etc/release'), 'utf8'), 'upper\n')
  t.false(existsSync(join(store, UPPER, 'made')))
  t.regex((await sandboxes.sh(name, 'ls /usr/bin/env; ls /image/etc')).output, /^\/usr\/bin\/env\n/)
})

for (const belowWork of [[], ['/work']])
  real(`${NEEDS} in place, /work is the project's mount, over ${belowWork.length} folders of the image`, async (t) => {
    const store = newStore((own) => {
      copyPrograms(own, '/bin/ln')
      mkdirSync(join(own, 'work'))
      writeFileSync(join(own, 'work/own'), '')
    })
    const { name } = await sandboxes.create()
    await privileged.attachImage(name, { store, layers: ['system', UPPER], files: {}, belowWork })
    await privileged.attachLocalPaths(name, { project: '/home/ann/project', home: '/home/ann' })
    const script = 'pwd -P; echo a > a; ln /work/a b; ln b /work/c; ls'
    const { output } = await sandboxes.sh(name, script, { inImage: true, cwd: '/work' })
    const names = `a\nb\nc\n${belowWork.length > 0 ? 'own\n' : ''}train.py\n`
    t.is(output, `/home/ann/project\n${names}`)
    t.is((await sandboxes.sh(name, 'ls /work/')).output, names)
  })

real(`${NEEDS} nothing of an image runs as root, whatever the job does to its libraries`, async (t) => {
  const store = newStore()
  const { name } = await sandboxes.create()
  await attachImage(name, store)
  // The loader opens this file for every program, and names its first line in a message if that is no library.
  const spy = `echo /work/train.py >/etc/ld.so.preload; id -u; cat /proc/self/status`
  const { output } = await sandboxes.sh(name, spy, { inImage: true, cwd: '/' })
  t.regex(output, /^CapEff:\t0+$/m)
  t.regex(output, /^NoNewPrivs:\t1$/m)
  t.regex(output, /^Seccomp:\t2$/m)
  const { output: later } = await sandboxes.sh(name, 'id -u', { inImage: true, cwd: '/' })
  t.regex(later, /train\.py.*cannot be preloaded/, 'the job has changed what its programs load')
  t.notRegex(later, /^0$/m)
  t.is((await sandboxes.sh(name, 'id -u >/dev/null')).output, '', 'the programs of the sandbox do not look there')
})

real(`${NEEDS} links of an image lead no mount elsewhere`, async (t) => {
  const outside = sandboxes.newFolder()
  const store = newStore((own) => {
    for (const place of ['work', 'proc', 'dev', 'ray', 'swarm']) symlinkSync(outside, join(own, place))
    symlinkSync(join(outside, 'hosts'), join(own, 'etc/hosts'))
    symlinkSync('/proc/1/root', join(own, 'sent'))
  })
  const { name } = await sandboxes.create()
  await attachImage(name, store)
  const { output } = await sandboxes.sh(name, 'cat /work/train.py /etc/hosts; ls /proc/self/fd', {
    inImage: true,
    cwd: '/'
  })
  t.regex(output, /^print\("work"\)\n127\.0\.0\.1/)
  t.deepEqual(execFileSync('ls', ['-A', outside], { encoding: 'utf8' }), '')
})
