/**
 * The parts of /sys that a job with GPUs sees, read-only. NCCL follows each GPU's path through the machine's PCI
 * bridges. Without that topology, it treats GPUs under one switch as distant and sends their data through main memory.
 *
 * The same tree contains disk serial numbers, MAC addresses and the list of USB devices. These would let a stranger
 * identify the owner or fingerprint the machine. So only bridges, GPUs and devices without such data are shown. For
 * other devices, a job sees only the PCI address.
 */
import { existsSync, readFileSync, readlinkSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import { bindArguments, folderArguments } from '../system-files.ts'
import { namesIn } from '../host/read.ts'

const PCI_DEVICES = '/sys/bus/pci/devices'
const DEVICE_LINKS = '/sys/dev/char'
const GRAPHICS_MAJOR = 226

/** Paths that CUDA, NVML and NCCL read for NVIDIA GPUs, and that ROCm reads for AMD GPUs. */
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
 * PCI classes whose folders reveal only the kind of hardware: display controllers, bridges (including NVSwitch),
 * accelerators, and CPU-internal devices, of which a server has hundreds.
 */
const SHOWN_CLASSES = /^0x(?:03|06|12|0880|1101)/

/** Display controllers and headless accelerators. */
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
 * Symlinks that ROCm and libdrm use to find a GPU's folder from its device number. Only these are exposed, because the
 * host's other symlinks reveal which USB devices are plugged in.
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
  /** Its folder, with symlinks resolved. */
  path: string
  /** The folder of the root complex to which it belongs. In some clouds that is not directly in /sys/devices. */
  root: string
  /** Such as `0x030200`. */
  pciClass: string
  /** Subfolders of its connected screens, which contain the screens' serial numbers. */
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

/** The folders to hide from a job. None is nested in another, and none contains a GPU. */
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
