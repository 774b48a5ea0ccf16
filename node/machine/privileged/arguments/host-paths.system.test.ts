import { mkdirSync, readdirSync, readlinkSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { unavailableReason } from '../_lab.ts'
import { Sandboxes } from '../_sandboxes.ts'
import { Cgroups } from '../cgroup.ts'
import { namesIn } from '../host/read.ts'
import { mountProblem } from '../mounts/attach.ts'
import { gateProblem } from '../mounts/gate.ts'
import { makeRayFolder } from '../system-files.ts'

const sandboxes = new Sandboxes('h')
const { privileged } = sandboxes
const reason =
  (await unavailableReason()) || ((await mountProblem('image', sandboxes.newFolder())) ?? (await gateProblem()) ?? '')
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, bubblewrap, fanotify, overlays with mapped users${reason === '' ? '' : `: ${reason}`}]`
const FAILED = { code: 'attach-failed' }

test.after.always(() => sandboxes.close())

function openFiles(pid: number): string[] {
  return namesIn(`/proc/${pid}/fd`).flatMap((descriptor) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${descriptor}`)
    } catch {
      return []
    }
  })
}

real(`${NEEDS} no descriptor of a host directory stays open, in the sandbox or in root's process`, async (t) => {
  const venv = sandboxes.newFolder()
  const { name, names, spec } = await sandboxes.create({ venv, readOnly: [venv] })
  await privileged.attachVenv(name)
  await t.throwsAsync(privileged.attachVolume(name, venv, '/usr/new'), FAILED)
  const files = [process.pid, ...new Cgroups().pids(names.cgroup)].flatMap(openFiles)
  t.true(files.includes(spec.logFile))
  t.false(files.includes(venv) || files.includes(spec.workDir))
})

real(`${NEEDS} a link in a store is no layer`, async (t) => {
  const store = sandboxes.newFolder()
  const canary = sandboxes.newFolder()
  for (const path of [join(canary, 'usr'), join(store, 'real')]) mkdirSync(path)
  symlinkSync(canary, join(store, 'link'))
  symlinkSync(canary, join(store, 'real/usr'))
  const { name } = await sandboxes.create()
  for (const layer of ['link', 'real']) await t.throwsAsync(privileged.attachPackages(name, { store, layer }), FAILED)
  await t.throwsAsync(privileged.attachImage(name, { store, layers: ['link'], files: {} }), FAILED)
})

real(`${NEEDS} a second attempt follows no link that the job has made since the first`, async (t) => {
  const store = sandboxes.newFolder()
  const data = sandboxes.newFolder()
  const canary = sandboxes.newFolder()
  mkdirSync(join(store, 'one'))
  // It cannot be mounted, which shows only once the image is in the sandbox.
  symlinkSync('missing', join(data, 'set'))
  const { name, names } = await sandboxes.create({ binds: [{ hostDir: data, inside: '/data' }] })
  const image = { store, layers: ['one'], files: {} }
  await t.throwsAsync(privileged.attachImage(name, { ...image, kept: { '/data': '/data' } }), FAILED)
  const plant = `ln -s ${canary} /image/link && rmdir /ray/output && ln -s ${canary} /ray/output`
  t.like(await sandboxes.sh(name, plant), { code: 0 })
  await t.throwsAsync(privileged.attachImage(name, { ...image, files: { '/link/new': '' } }), FAILED)
  makeRayFolder(names, 1)
  t.deepEqual([readdirSync(canary), statSync(canary).uid], [[], 0])
})

real(`${NEEDS} a gate takes no link, and no path with a further line`, async (t) => {
  const data = sandboxes.newFolder()
  writeFileSync(join(data, 'file'), '')
  symlinkSync('file', join(data, 'link'))
  const { name } = await sandboxes.create()
  const gate = await privileged.makeGate(name, Promise.resolve(), { onWanted: () => {}, onBroken: () => {} })
  await t.throwsAsync(gate.hold([join(data, 'link')]), { code: 'gate-failed' })
  await t.throwsAsync(gate.hold([join(data, 'file\nopen')]), { code: 'bad-argument' })
  await gate.hold([join(data, 'file')])
})
