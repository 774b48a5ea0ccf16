import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { unavailableReason } from '../_lab.ts'
import { Sandboxes } from '../_sandboxes.ts'
import { attachProblem } from './attach.ts'

const reason = await unavailableReason().then(async (why) => why || ((await attachProblem()) ?? ''))
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, bubblewrap, Linux 5.12${reason === '' ? '' : `: ${reason}`}]`

const sandboxes = new Sandboxes('p')
const { privileged } = sandboxes

test.after.always(() => sandboxes.close())

/** A home directory of the host, with a Python in its `.cache`. */
function homeWithPython(): { home: string; python: string } {
  const home = sandboxes.newFolder()
  const python = join(home, '.cache/swarm/python')
  mkdirSync(python, { recursive: true })
  writeFileSync(join(python, 'version'), '3\n')
  return { home, python }
}

real(
  `${NEEDS} both paths of the project have the same files and volumes, and nothing above it is writable`,
  async (t) => {
    const { name } = await sandboxes.create()
    await privileged.attachLocalPaths(name, { project: '/Users/ann/project' })
    await privileged.attachVolume(name, sandboxes.newFolder(), '/work/one')
    await privileged.attachVolume(name, sandboxes.newFolder(), '/Users/ann/project/two')
    const { output } = await sandboxes.sh(
      name,
      `cd /Users/ann/project; echo a > new; echo b > one/file; echo c > /work/two/file
    cat train.py /work/new /work/one/file two/file; mkdir ../lost 2> /dev/null || echo closed`
    )
    t.is(output, 'print("work")\na\nb\nc\nclosed\n')
  }
)

real(`${NEEDS} in place, renames and hard links work between /work and the project's path`, async (t) => {
  const { name } = await sandboxes.create()
  await privileged.attachLocalPaths(name, { project: '/home/ann/project', home: '/home/ann' })
  await privileged.attachVolume(name, sandboxes.newFolder(), '/work/cache')
  // `mv` would copy after EXDEV, which changes the inode.
  const { output } = await sandboxes.sh(
    name,
    `cd /home/ann/project; pwd -P; echo a > a; inode=$(stat -c %i a)
    mv /work/a b; mv b /work/c; ln /work/c d; ln d /work/e; find /work/ -inum $inode | sort
    echo cached > /work/cache/f; ln /work/cache/f cache/g; cat cache/g; ls /changes`
  )
  t.is(output, '/home/ann/project\n/work/c\n/work/d\n/work/e\ncached\nc\ncache\nd\ne\n')
})

for (const tmp of ['/tmp', '/var/tmp'])
  real(`${NEEDS} a project can lie in ${tmp}, and a program can still write beside it`, async (t) => {
    const { name } = await sandboxes.create()
    const project = `${tmp}/runs/project`
    await privileged.attachLocalPaths(name, { project })
    const { output } = await sandboxes.sh(name, `cd ${project}; pwd -P; ls; mkdir ../other; ls /tmp/runs`)
    t.is(output, `${project}\ntrain.py\nother\nproject\n`)
  })

real(`${NEEDS} the provider's Python stays visible in the job's home and in its cache volume`, async (t) => {
  const { home, python } = homeWithPython()
  const volume = sandboxes.newFolder()
  const { name } = await sandboxes.create({ readOnly: [python] })
  await privileged.attachLocalPaths(name, { project: `${home}/project`, home })
  await privileged.attachVolume(name, volume, `${home}/.cache`)
  const { output } = await sandboxes.sh(
    name,
    `cd ${home}; echo a > notes; echo b > .cache/model; cat /ray/home/notes project/train.py ${python}/version
    touch ${python}/version 2> /dev/null || echo read-only; echo ~job`
  )
  t.is(output, `a\nprint("work")\n3\nread-only\n${home}\n`)
  t.is(readFileSync(join(volume, 'model'), 'utf8'), 'b\n')
})

real(`${NEEDS} a path is refused if it is reserved, leads through a link, or would hide files`, async (t) => {
  const { home, python } = homeWithPython()
  const { name } = await sandboxes.create({ readOnly: [python] })
  await sandboxes.sh(name, 'ln -s /ray /tmp/link')
  for (const project of ['/usr/src/x', '/ray/output', '/tmp', '/srv/../etc', 'srv'])
    await t.throwsAsync(privileged.attachLocalPaths(name, { project }), { code: 'bad-argument' }, project)
  for (const mounts of [
    { project: '/tmp/link/x' },
    { project: home },
    { project: `${python}/a` },
    { project: '/srv/a', home: python }
  ])
    await t.throwsAsync(privileged.attachLocalPaths(name, mounts), { message: /bad mount point/ })
  t.is((await sandboxes.sh(name, `cat ${python}/version; ls /ray`)).output, '3\noutput\n')
})
