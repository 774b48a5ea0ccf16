/** Checks whether the machine's GPUs have a driver that supports compute. */
import { readdir, readFile, readlink } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { detectGpus } from '../../machine/gpu/detect.ts'
import type { Resources } from '../../machine/gpu/resources.ts'
import { fail, pass, type Finding, warn } from './check.ts'

const NVIDIA_VENDOR_ID = '0x10de'
const DISPLAY_CONTROLLER_CLASS = /^0x03/

/** Acceptable drivers: NVIDIA's own, and vfio-pci for GPUs that are passed through to a virtual machine. */
const GOOD_DRIVERS = new Set(['nvidia', 'vfio-pci'])

const PCI_DEVICES = '/sys/bus/pci/devices'

export async function driverFindings(
  { devices, gpus, notes, problems }: Pick<Resources, 'devices' | 'gpus' | 'notes' | 'problems'>,
  folder = PCI_DEVICES
): Promise<Finding[]> {
  const faults = problems.flatMap((problem) => fail(problem, ''))
  // If NVIDIA's driver found no GPU at all, `problems` already reports that.
  const driverless = gpus.length > 0 ? await driverlessGpus(folder) : []
  if (devices.size > 0)
    return [...pass(`${notes['driver'] ?? 'loaded'}; ${notes['gpu'] ?? ''}`), ...faults, ...driverless]
  if (faults.length > 0) return faults
  const { remarks } = await detectGpus()
  return warn(['no GPU can be offered, so the remaining checks run without one', ...remarks].join('; '), '')
}

/**
 * Returns one finding for each NVIDIA GPU that is not bound to an acceptable driver. Reads the PCI bus, which also
 * lists devices without a driver.
 */
export async function driverlessGpus(folder = PCI_DEVICES): Promise<Finding[]> {
  const addresses: string[] = await readdir(folder).catch(() => [])
  const findings = await Promise.all(addresses.toSorted().map((address) => checkPciDevice(join(folder, address))))
  return findings.flat()
}

async function checkPciDevice(device: string): Promise<Finding[]> {
  const read = async (name: string): Promise<string> =>
    (await readFile(join(device, name), 'utf8').catch(() => '')).trim()
  if ((await read('vendor')) !== NVIDIA_VENDOR_ID || !DISPLAY_CONTROLLER_CLASS.test(await read('class'))) return []
  const driver = await readlink(join(device, 'driver')).then(basename, () => undefined)
  if (driver !== undefined && GOOD_DRIVERS.has(driver)) return []
  const state = driver === undefined ? 'no driver' : `the driver ${driver}, which does not support CUDA`
  return fail(
    `the NVIDIA GPU at ${basename(device)} has ${state}`,
    'install NVIDIA’s driver and reboot   (Ubuntu: ubuntu-drivers install, Debian: apt-get install nvidia-driver)'
  )
}
