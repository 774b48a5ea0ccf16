import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { nixPackages, parseLibraries, uncachedDriverFolders } from './gpu-libraries.ts'
import { findCapability, parseMinor } from './gpu-proc.ts'
import { hiddenFolders, sysArguments } from './gpu-sys.ts'

test("the driver's libraries are picked from what the linker knows", (t) => {
  const text = `312 libs found in cache \`/etc/ld.so.cache'
\tlibnvidia-ml.so.1 (libc6,x86-64) => /opt/nvidia/lib64/libnvidia-ml.so.1
\tlibcuda.so.1 (libc6,x86-64) => /lib/x86_64-linux-gnu/libcuda.so.1
\tlibcuda.so.1 (libc6,x86-64) => /lib/x86_64-linux-gnu/libcuda.so.1
\tlibcurl.so.4 (libc6,x86-64) => /lib/x86_64-linux-gnu/libcurl.so.4
\tlibnvidia-ptxjitcompiler.so.1 (libc6,x86-64) => /opt/nvidia/lib64/libnvidia-ptxjitcompiler.so.1\n`
  t.deepEqual(parseLibraries(text), [
    '/opt/nvidia/lib64/libnvidia-ml.so.1',
    '/lib/x86_64-linux-gnu/libcuda.so.1',
    '/opt/nvidia/lib64/libnvidia-ptxjitcompiler.so.1'
  ])
})

test('a folder with a driver is found, and one with the toolkit’s library without a driver is not', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'swarm-driver-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const found = () => uncachedDriverFolders([], folder).filter((each) => each.folder === folder)
  writeFileSync(join(folder, 'libcuda.so'), '')
  t.deepEqual(found(), [])
  writeFileSync(join(folder, 'libcuda.so.1'), '')
  t.deepEqual(found()[0]?.names.toSorted(), ['libcuda.so', 'libcuda.so.1'])
})

test('a job sees the driver’s package of Nix, and not what else was installed with it', (t) => {
  const paths = ['lib/libcuda.so.1', 'lib/libnvidia-ml.so.1'].map((name) => `/nix/store/0a1b-nvidia-x11/${name}`)
  t.deepEqual(nixPackages([...paths, '/opt/nvidia/libcuda.so.1']), ['/nix/store/0a1b-nvidia-x11'])
})

test('of the links to devices a job sees those of GPUs, and only if ROCm needs them', (t) => {
  const links = (isAmd: boolean) => sysArguments(isAmd).filter((arg) => arg.startsWith('/sys/dev/char'))
  t.deepEqual(links(false), [])
  const [folder, ...rest] = links(true)
  t.is(folder, '/sys/dev/char')
  t.true(
    rest.every((path) => path.startsWith('/sys/dev/char/226:')),
    rest.join()
  )
  t.false(sysArguments(true).join(' ').includes('--ro-bind /sys/dev/char'))
})

test("a GPU's minor number and the files of its MIG slices are read from the driver's files", (t) => {
  const information = 'Model: \t\t NVIDIA A100\nIRQ:   \t\t 123\nDevice Minor: \t 3\nGPU Excluded:\t No\n'
  t.is(parseMinor(information), 3)
  t.is(parseMinor('Model: x\n'), undefined)
  const minors = 'config 1\nmonitor 2\ngpu0/gi1/access 12\ngpu0/gi1/ci0/access 13\ngpu1/gi1/access 113\n'
  t.is(findCapability(minors, 12), '/proc/driver/nvidia/capabilities/gpu0/mig/gi1/access')
  t.is(findCapability(minors, 13), '/proc/driver/nvidia/capabilities/gpu0/mig/gi1/ci0/access')
  t.is(findCapability(minors, 1), undefined, 'the right to change slices is nothing for jobs')
  t.is(findCapability(minors, 3), undefined)
})

test('a job sees bridges and GPUs, and neither disks, network cards and USB ports nor screens', (t) => {
  const root = '/sys/devices/pci0000:00'
  const device = (path: string, pciClass: string, screens: string[] = []) => ({
    path: `${root}/${path}`,
    root,
    pciClass,
    screens
  })
  const devices = [
    device('0000:00:01.0', '0x060400'),
    device('0000:00:01.0/0000:01:00.0', '0x030000', ['drm/card0/card0-HDMI-A-1']),
    device('0000:00:01.0/0000:01:00.1', '0x040300'),
    device('0000:00:02.0', '0x068000'),
    device('0000:00:0e.0', '0x010400'),
    device('0000:00:0e.0/pci10000:e0/10000:e0:06.0', '0x010802'),
    device('0000:00:0f.0', '0x010400'),
    device('0000:00:0f.0/pci10001:f0/10001:f1:00.0', '0x030200'),
    device('0000:00:14.0', '0x0c0330'),
    device('0000:00:1f.6', '0x020000')
  ]
  t.deepEqual(
    hiddenFolders(devices).map((path) => path.slice(root.length + 1)),
    [
      '0000:00:01.0/0000:01:00.0/drm/card0/card0-HDMI-A-1',
      '0000:00:01.0/0000:01:00.1',
      '0000:00:0e.0',
      '0000:00:14.0',
      '0000:00:1f.6'
    ]
  )
})
