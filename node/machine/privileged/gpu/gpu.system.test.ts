import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { GpuHost } from '../_gpu-host.ts'
import { tempFolder, unavailableReason } from '../_lab.ts'
import { findTool, run } from '../host/command.ts'
import { mountProblem } from '../mounts/attach.ts'

const reason = await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, wireguard, bubblewrap${reason === '' ? '' : `: ${reason}`}]`

const hasCompiler = findTool('gcc') !== undefined
const compiling = hasCompiler ? real : test.serial.skip

const scratch = tempFolder()
const hasImages = reason === '' && (await mountProblem('image', scratch.path)) === undefined
scratch.remove()
const withImages = hasImages && process.arch === 'x64' ? compiling : test.serial.skip

async function startHost(t: ExecutionContext, ...options: Parameters<typeof GpuHost.start>): Promise<GpuHost> {
  const host = await GpuHost.start(...options)
  t.teardown(() => host.stop())
  return host
}

/** Tries to open each device node in the sandbox. */
const OPEN = 'for n in /dev/nvidia* /dev/nvidia-caps/*; do [ ! -c $n ] || head -c1 $n; done; id -G'
const MAY_OPEN = (node: string): RegExp => new RegExp(`/dev/${node}' for reading: No such device or address`)

real(`${NEEDS} a job can open the nodes of its own GPU, of which some are made only now`, async (t) => {
  const host = await startHost(t)
  const output = await host.sh([{ uuid: 'GPU-1', minor: 1 }], OPEN)
  for (const node of ['nvidia1', 'nvidiactl', 'nvidia-uvm']) t.regex(output, MAY_OPEN(node))
  t.notRegex(output, /nvidia0/)
  t.deepEqual(host.calls(), ['-u -c=0'])
  await host.sh([{ uuid: 'GPU-0', minor: 0 }], 'true')
  t.is(host.calls().length, 1, 'nothing was missing the second time')
})

compiling(`${NEEDS} a process sandbox finds a driver that is only mounted, as on GKE`, async (t) => {
  const host = await startHost(t)
  await run(['gcc', '-shared', '-x', 'c', '/dev/null', '-o', join(host.libraries, 'libcuda.so.1')])
  await host.run(['mknod', '-m', '666', '/dev/nvidia-uvm', 'c', '510', '0'])
  const output = await host.call(
    new URL('../levels/_provider.ts', import.meta.url),
    'outputAt',
    { sandbox: 'process', isRoot: false },
    { gpus: [{ uuid: 'GPU-1', minor: 1 }] },
    `python3 -c 'import ctypes; ctypes.CDLL("libcuda.so.1")' && echo $LD_LIBRARY_PATH`,
    { LD_LIBRARY_PATH: '/own' }
  )
  t.is(output, '/own:/usr/local/nvidia/lib64\n')
})

real(`${NEEDS} a process sandbox sets CUDA_VISIBLE_DEVICES only if there is something to hide`, async (t) => {
  const host = await startHost(t)
  await host.run(['mknod', '-m', '666', '/dev/nvidia-uvm', 'c', '510', '0'])
  const [first, second] = [0, 1].map((minor) => ({ uuid: `GPU-${minor}`, minor }))
  const provider = new URL('../levels/_provider.ts', import.meta.url)
  const script = 'printenv CUDA_VISIBLE_DEVICES || echo unset'
  const variable = (...gpus: unknown[]): Promise<unknown> =>
    host.call(provider, 'outputAt', { sandbox: 'process', isRoot: false }, { gpus }, script)
  t.is(await variable(first, second), 'unset\n')
  t.is(await variable(second), 'GPU-1\n')
  await host.run(['chmod', '600', '/dev/nvidia0'])
  t.is(await variable(second), 'unset\n')
  t.is(await variable({ uuid: 'MIG-a', minor: 1 }), 'MIG-a\n')
})

real(`${NEEDS} without NVIDIA's tool the missing nodes are made all the same`, async (t) => {
  const host = await startHost(t, { 'local/bin/nvidia-modprobe': '' })
  t.regex(await host.sh([{ uuid: 'GPU-1', minor: 1 }], OPEN), MAY_OPEN('nvidia-uvm'))
})

real(`${NEEDS} a GPU is refused with the reason if its driver is not loaded or the GPU is gone`, async (t) => {
  const host = await startHost(t, {
    devices: 'Character devices:\n195 nvidia\n',
    'local/bin/nvidia-modprobe': '#!/bin/sh\n'
  })
  t.regex(await host.sh([{ uuid: 'GPU-1', minor: 1 }], 'true'), /nvidia-uvm is missing: .*modprobe nvidia-uvm/)
  t.regex(await host.sh([{ uuid: 'GPU-7', minor: 7 }], 'true'), /\/dev\/nvidia(?:7|-uvm|ctl) is missing/)
})

real(
  `${NEEDS} nodes that belong to a group can be opened by the job, and those of root alone are refused`,
  async (t) => {
    const host = await startHost(t, {
      nodes: `mknod -m 666 /dev/nvidiactl c 195 255
mknod -m 660 /dev/nvidia0 c 195 0
mknod -m 660 /dev/nvidia1 c 195 1
chgrp 44 /dev/nvidia0\n`
    })
    const output = await host.sh([{ uuid: 'GPU-0', minor: 0 }], OPEN)
    t.regex(output, MAY_OPEN('nvidia0'))
    t.regex(output, /^[0-9]+ 44$/m, 'the job has no other group')
    t.regex(await host.sh([{ uuid: 'GPU-1', minor: 1 }], OPEN), /only root may open \/dev\/nvidia1: sudo chgrp/)
  }
)

real(`${NEEDS} a job with a MIG slice gets the nodes of this slice`, async (t) => {
  const host = await startHost(t)
  const migCapabilityPaths = ['/dev/nvidia-caps/nvidia-cap12', '/dev/nvidia-caps/nvidia-cap13']
  const output = await host.sh(
    [{ uuid: 'MIG-1', minor: 0, migCapabilityPaths }],
    `${OPEN}; cat /proc/driver/nvidia/capabilities/gpu0/mig/gi1/ci0/access`
  )
  for (const path of migCapabilityPaths) t.regex(output, MAY_OPEN(path.slice('/dev/'.length)))
  t.regex(output, /DeviceFileMinor: 13/)
})

real(
  `${NEEDS} a job reads the driver's files of its own GPU alone, and the path of a GPU to the processor`,
  async (t) => {
    const host = await startHost(t)
    const output = await host.sh(
      [{ uuid: 'GPU-1', minor: 1 }],
      `ls /proc/driver/nvidia/gpus; cat /proc/driver/nvidia/params
for bus in /sys/class/pci_bus/*; do cat $bus/../../*:*:*/class; done
find /sys/devices/pci* -name address -o -name serial`
    )
    t.regex(output, /^0000:65:00\.0\n/)
    t.notRegex(output, /0000:17/)
    t.regex(output, /ModifyDeviceFiles: 0/)
    t.regex(output, /^0x06/m, 'a bridge')
    t.notRegex(output, /(?:address|serial)$/m, 'of network cards and disks')
  }
)

real(`${NEEDS} a job with an AMD GPU gets /dev/kfd and the render node of this GPU`, async (t) => {
  const host = await startHost(t, {
    nodes: `mkdir /dev/dri
mknod -m 660 /dev/kfd c 510 0
mknod -m 660 /dev/dri/renderD128 c 226 128
mknod -m 660 /dev/dri/renderD129 c 226 129
chgrp 105 /dev/kfd /dev/dri/*\n`
  })
  const output = await host.sh(
    [{ uuid: 'amd-1', minor: 129, driver: 'amd' }],
    'for n in /dev/kfd /dev/dri/*; do head -c1 $n; done; ls /dev/dri; id -G'
  )
  for (const node of ['kfd', 'dri/renderD129']) t.regex(output, MAY_OPEN(node))
  t.regex(output, /^renderD129\n[0-9]+ 105$/m)
  t.notRegex(output, /renderD128/)
})

compiling(
  `${NEEDS.slice(0, -1)}, gcc] a job finds a driver of which only LD_LIBRARY_PATH of the node knows`,
  async (t) => {
    const folder = tempFolder()
    t.teardown(() => folder.remove())
    const library = join(folder.path, 'libcuda.so.1')
    await run(['gcc', '-shared', '-xc', '-', '-o', library], 'int cuInit(unsigned flags) { return 100 + flags; }')
    writeFileSync(join(folder.path, 'notes.txt'), 'private')
    const host = await startHost(t, {}, folder.path)
    const output = await host.sh(
      [{ uuid: 'GPU-1', minor: 1 }],
      `python3 -c 'import ctypes; print(ctypes.CDLL("libcuda.so.1").cuInit(7))'; ls ${folder.path}`
    )
    t.is(output, '107\nlibcuda.so.1\n')
  }
)

real(`${NEEDS} an image in WSL gets the driver store, read-only`, async (t) => {
  const host = await startHost(t, {
    'lib/wsl/drivers/.keep': '-',
    'store/nv_dispi.inf/libcuda.so.1.1': 'driver\n',
    nodes: `mknod -m 666 /dev/dxg c 195 254
mount -t overlay -o lowerdir=FOLDER/lib:/usr/lib none /usr/lib
mount --bind FOLDER/store /usr/lib/wsl/drivers`
  })
  const gpus = [{ uuid: 'GPU-1', minor: 0, driver: 'wsl' }]
  const script = 'cd /usr/lib/wsl/drivers; cat */libcuda.so.1.1; echo > new'
  const output = await host.call(
    new URL('./_driver-image.ts', import.meta.url),
    'outputInImage',
    gpus,
    ['/bin/cat'],
    script
  )
  t.regex(String(output), /^driver\n.*Read-only file system/)
})

real(`${NEEDS} a job in WSL gets the one node that Windows has for all GPUs`, async (t) => {
  const host = await startHost(t, { nodes: 'mknod -m 666 /dev/dxg c 10 200\n' })
  t.regex(await host.sh([{ uuid: 'GPU-1', minor: 0, driver: 'wsl' }], 'ls /dev'), /^dxg$/m)
})

real(`${NEEDS} a job gets the render node of its own GPU, and no node that controls a screen`, async (t) => {
  const host = await startHost(t, {
    nodes: `mkdir -p /dev/dri/by-path
mknod -m 666 /dev/nvidia-modeset c 195 254
mknod -m 666 /dev/dri/card1 c 226 1
mknod -m 600 /dev/dri/renderD128 c 226 128
mknod -m 660 /dev/dri/renderD129 c 226 129
chgrp 105 /dev/dri/renderD129
ln -s ../renderD128 /dev/dri/by-path/pci-0000:17:00.0-render
ln -s ../renderD129 /dev/dri/by-path/pci-0000:65:00.0-render\n`
  })
  const output = await host.sh([{ uuid: 'GPU-1', minor: 1 }], 'head -c1 /dev/dri/*; ls /dev /dev/dri')
  t.regex(output, MAY_OPEN('dri/renderD129'))
  t.notRegex(output, /renderD128|card1|modeset/)
  const other = await host.sh([{ uuid: 'GPU-0', minor: 0 }], 'ls /dev')
  t.regex(other, /^nvidia0$/m, 'a render node that only root may open does not keep CUDA from a GPU')
  t.notRegex(other, /^dri$/m)
})

withImages(
  `${NEEDS.slice(0, -1)}, gcc, x86-64, overlays] jobs and images get the 64-bit driver with its files for Vulkan, EGL and OptiX`,
  async (t) => {
    const folder = tempFolder()
    t.teardown(() => folder.remove())
    const at = (name: string): string => join(folder.path, name)
    const names = ['libcuda.so.1', 'libGLX_nvidia.so.0', 'libEGL_nvidia.so.0', 'libnvoptix.so.1']
    const build = async (bits: number, file: string, name = file): Promise<void> => {
      const flags = [`-m${bits}`, '-shared', '-nostdlib', `-Wl,-soname,${name}`]
      await run(['gcc', ...flags, '-xc', '-', '-o', at(`${bits}/${file}`)], 'int version;')
    }
    for (const bits of [64, 32]) {
      mkdirSync(at(`${bits}`))
      for (const name of names) await build(bits, name.replace(/\d$/, '580.65.06'), name)
    }
    await run(['ldconfig', '-n', at('64'), at('32')])
    await build(64, 'libnvidia-gone.so.1')
    writeFileSync(at('ld.so.conf'), `${at('32')}\n${at('64')}\n`)
    await run(['ldconfig', '-X', '-i', '-f', at('ld.so.conf'), '-C', at('cache')])
    // The cache is older than these changes.
    rmSync(at('64/libnvidia-gone.so.1'))
    await build(64, 'libunlisted.so.580.65.06')
    const manifest = (library: string): string => `{"ICD":{"library_path":"${library}"}}\n`
    const host = await startHost(t, {
      nodes: `mount --bind ${at('cache')} /etc/ld.so.cache\n`,
      'etc/vulkan/icd.d/nvidia_icd.x86_64.json': manifest(at('64/libGLX_nvidia.so.0')),
      'etc/vulkan/icd.d/nvidia_icd.i686.json': manifest(at('32/libGLX_nvidia.so.0')),
      'local/share/glvnd/egl_vendor.d/10_nvidia.json': manifest('libEGL_nvidia.so.0'),
      'local/share/nvidia/nvoptix.bin': 'weights\n'
    })
    const gpus = [{ uuid: 'GPU-1', minor: 1 }]
    // The linker prints a message for each library that it cannot load.
    const load = (...libraries: string[]): string => `LD_PRELOAD='${libraries.join(' ')}' cat /etc/vulkan/icd.d/*`
    t.is(await host.sh(gpus, load(...names)), manifest(at('64/libGLX_nvidia.so.0')))
    t.is(await host.sh([], 'ls /etc | grep vulkan'), '')
    const files = '/usr/share/glvnd/egl_vendor.d/10_nvidia.json /usr/share/nvidia/nvoptix.bin'
    const script = `${load(...names, 'libcuda.so', 'libunlisted.so.580.65.06')} ${files}`
    t.is(
      await host.call(new URL('./_driver-image.ts', import.meta.url), 'outputInImage', gpus, ['/bin/cat'], script),
      `${manifest('libGLX_nvidia.so.0')}${manifest('libEGL_nvidia.so.0')}weights\n`
    )
  }
)
