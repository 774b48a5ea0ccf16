/**
 * The parts of /sys that a job with GPUs sees, read-only. NCCL follows the whole path of a GPU through the machine's PCI
 * bridges: without it, it takes GPUs under one switch for far apart and sends their data through main memory.
 *
 * The same tree has the serial numbers of disks, the MAC addresses of network cards, and what is plugged into USB ports.
 * These would tell a stranger whose machine it is, and let others recognise it. So only bridges, GPUs and devices without
 * any of this are shown. Of the others a job sees the PCI address alone.
 */
import { existsSync, readFileSync, readlinkSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import { bindArguments, folderArguments } from '../system-files.ts'
import { namesIn } from '../host/read.ts'

const PCI_DEVICES = '/sys/bus/pci/devices'
const DEVICE_LINKS = '/sys/dev/char'
const GRAPHICS_MAJOR = 226

/** What CUDA, NVML and NCCL read of NVIDIA's GPUs, and ROCm of AMD's. */
const SYS_PATHS = [
  PCI_DEVICES,
  '/sys/class/pci_bus',
  '/sys/devices/system/cpu',
  '/sys/devices/system/node',
  '/sys/module/nvidia',
  '/sys/module/nvidia_uvm'
]
const AMD_SYS_PATHS = ['/sys/class/drm', '/sys/class/kfd', '/sys/devices/virtual/kfd', '/sys/module/amdgpu']

/**
 * PCI classes whose folders tell nothing of the machine but its parts: displays, bridges (NVSwitch is one), accelerators, and the parts
 * of a processor, of which a server has hundreds.
 */
const SHOWN_CLASSES = /^0x(?:03|06|12|0880|1101)/

/** Displays, and accelerators without a screen. */
const GPU_CLASS = /^0x(?:03|12)/

/** Arguments of bwrap for /sys. */
export function sysArguments(isAmd: boolean, hasRenderNode = isAmd): string[] {
  const devices = pciDevices()
  const paths = [...SYS_PATHS, ...(isAmd ? AMD_SYS_PATHS : []), ...new Set(devices.map(({ root }) => root))]
  const binds = bindArguments(
    '--ro-bind',
    paths.filter((path) => existsSync(path))
  )
  const hidden = hiddenFolders(devices).flatMap((folder) => ['--perms', '0555', '--tmpfs', folder])
  return [...binds, ...(hasRenderNode ? graphicsLinks() : []), ...hidden]
}

/**
 * Links by which ROCm and libdrm find the folder of a GPU from the number of its device node. The host has them for all
 * devices, and those of USB devices name what is plugged in.
 */
function graphicsLinks(): string[] {
  const names = namesIn(DEVICE_LINKS).filter((name) => name.startsWith(`${GRAPHICS_MAJOR}:`))
  return [
    ...folderArguments('/sys/dev', DEVICE_LINKS),
    ...names.flatMap((name) => ['--symlink', readlinkSync(join(DEVICE_LINKS, name)), join(DEVICE_LINKS, name)])
  ]
}

/** A PCI device of the host. */
export interface PciDevice {
  /** Its real folder. */
  path: string
  /** The folder of the root complex to which it belongs. In some clouds that is not directly in /sys/devices. */
  root: string
  /** Such as `0x030200`. */
  pciClass: string
  /** Names of its screens' folders, below its own. They have the serial numbers of the screens. */
  screens: string[]
}

function pciDevices(): PciDevice[] {
  return namesIn(PCI_DEVICES).flatMap((name) => {
    try {
      const path = realpathSync(join(PCI_DEVICES, name))
      const root = /^.*?\/pci[0-9a-f]+:[0-9a-f]+(?=\/)/.exec(path)?.[0]
      const pciClass = readFileSync(join(path, 'class'), 'utf8').trim()
      const screens = GPU_CLASS.test(pciClass) ? screensOf(path) : []
      return root === undefined ? [] : [{ path, root, pciClass, screens }]
    } catch {
      // It has just been unplugged.
      return []
    }
  })
}

function screensOf(path: string): string[] {
  const drmDevices = namesIn(join(path, 'drm')).filter((name) => /^card[0-9]+$/.test(name))
  return drmDevices.flatMap((drmDevice) =>
    namesIn(join(path, 'drm', drmDevice))
      .filter((name) => name.startsWith(`${drmDevice}-`))
      .map((name) => join('drm', drmDevice, name))
  )
}

/** The folders that a job must not see into. None of them lies in another one, and no GPU lies in one. */
export function hiddenFolders(devices: readonly PciDevice[]): string[] {
  const gpus = devices.filter(({ pciClass }) => GPU_CLASS.test(pciClass))
  const hidden = devices
    .flatMap(({ path, pciClass, screens }) =>
      SHOWN_CLASSES.test(pciClass) ? screens.map((name) => join(path, name)) : [path]
    )
    .filter((path) => !gpus.some((gpu) => gpu.path.startsWith(`${path}/`)))
    .sort()
  return hidden.filter((path) => !hidden.some((other) => path.startsWith(`${other}/`)))
}
