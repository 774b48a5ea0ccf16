import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { GpuHost } from '../_gpu-host.ts'
import { tempFolder, whyNot } from '../_lab.ts'
import { findTool, run } from '../host/command.ts'

const reason = await whyNot()
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, wireguard, bubblewrap${reason === '' ? '' : `: ${reason}`}]`

const hasCompiler = findTool('gcc') !== undefined
const compiling = hasCompiler ? real : test.serial.skip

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

real(`${NEEDS} without NVIDIA's tool the missing nodes are made all the same`, async (t) => {
  const host = await startHost(t, { 'local/bin/nvidia-modprobe': '' })
  t.regex(await host.sh([{ uuid: 'GPU-1', minor: 1 }], OPEN), MAY_OPEN('nvidia-uvm'))
})

real(`${NEEDS} a GPU is refused with the reason if its driver is not loaded or the card is gone`, async (t) => {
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
  `${NEEDS} a job reads the driver's files of its own card alone, and the path of a card to the processor`,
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

real(`${NEEDS} a job with an AMD card gets /dev/kfd and the render node of this card`, async (t) => {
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

real(`${NEEDS} a job in WSL gets the one node that Windows has for all GPUs`, async (t) => {
  const host = await startHost(t, { nodes: 'mknod -m 666 /dev/dxg c 10 200\n' })
  t.regex(await host.sh([{ uuid: 'GPU-1', minor: 0, driver: 'wsl' }], 'ls /dev'), /^dxg$/m)
})
