/** Says whether the machine's GPUs have a driver with which programs can compute on them. */
import { readdir, readFile, readlink } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { detectGpus } from '../../machine/gpu/detect.ts'
import type { Resources } from '../../machine/gpu/resources.ts'
import { fail, fine, type Finding, warn } from './check.ts'

const NVIDIA = '0x10de'
const DISPLAY = /^0x03/

/** Drivers that mean all is well: NVIDIA's own, and that of virtual machines to which a GPU was given. */
const GOOD_DRIVERS = new Set(['nvidia', 'vfio-pci'])

const PCI_DEVICES = '/sys/bus/pci/devices'

export async function driverFindings(
  { devices, gpus, notes, problems }: Pick<Resources, 'devices' | 'gpus' | 'notes' | 'problems'>,
  folder = PCI_DEVICES
): Promise<Finding[]> {
  const faults = problems.flatMap((problem) => fail(problem, ''))
  // If NVIDIA's driver has no GPU at all, the problems say so already.
  const others = gpus.length > 0 ? await driverlessGpus(folder) : []
  if (devices.size > 0) return [...fine(`${notes['driver'] ?? 'loaded'}; ${notes['gpu'] ?? ''}`), ...faults, ...others]
  if (faults.length > 0) return faults
  const { remarks } = await detectGpus()
  return warn(['no GPU can be offered, so the remaining checks run without one', ...remarks].join('; '), '')
}

/**
 * One finding for each GPU that cannot compute because NVIDIA's driver does not have it. The PCI bus lists them without a
 * driver, too.
 */
export async function driverlessGpus(folder = PCI_DEVICES): Promise<Finding[]> {
  const addresses: string[] = await readdir(folder).catch(() => [])
  const findings = await Promise.all(addresses.toSorted().map((address) => findingOf(join(folder, address))))
  return findings.flat()
}

async function findingOf(device: string): Promise<Finding[]> {
  const read = async (name: string): Promise<string> =>
    (await readFile(join(device, name), 'utf8').catch(() => '')).trim()
  if ((await read('vendor')) !== NVIDIA || !DISPLAY.test(await read('class'))) return []
  const driver = await readlink(join(device, 'driver')).then(basename, () => undefined)
  if (driver !== undefined && GOOD_DRIVERS.has(driver)) return []
  const state = driver === undefined ? 'no driver' : `the driver ${driver}, which does not support CUDA`
  return fail(
    `the NVIDIA GPU at ${basename(device)} has ${state}`,
    'install NVIDIA’s driver and reboot   (Ubuntu: ubuntu-drivers install, Debian: apt-get install nvidia-driver)'
  )
}
