/**
 * Finds the MIG slices of a GPU: hardware-isolated parts, each with its own memory. A process can use a slice if it can
 * open two capability nodes, one of the GPU instance and one of the compute instance. They are
 * `/dev/nvidia-caps/nvidia-cap<minor>`, and /proc/driver/nvidia-caps/mig-minors lists their numbers (NVIDIA MIG user
 * guide, "Device nodes and capabilities").
 */

/** A MIG slice. */
export interface MigDevice {
  /** UUID of the GPU to which it belongs. */
  parent: string
  uuid: string
  /** Such as `1g.5gb`. */
  profile: string
  vramMib: number
  gpuInstance: number
  computeInstance: number
  /** Its device nodes besides that of the GPU. */
  capabilityPaths: string[]
}

/** Instance ids and memory of slices. A key is the GPU's UUID and the slice's device number, as `<uuid>/<number>`. */
export type MigIds = Map<string, { gpuInstance: number; computeInstance: number; vramMib: number }>

/**
 * Reads slices from the output of `nvidia-smi -L`. Those without known ids are left out, since no sandbox could get
 * access to them.
 */
export function parseMigDevices(list: string, ids: MigIds): MigDevice[] {
  const devices: MigDevice[] = []
  let parent = ''
  for (const line of list.split('\n')) {
    parent = /^GPU \d+: .*\(UUID: (GPU-[0-9a-f-]+)\)/i.exec(line)?.[1] ?? parent
    const slice = /^\s+MIG (\S+)\s+Device\s+(\d+): \(UUID: (MIG-[0-9a-f/GPU-]+)\)/i.exec(line)
    const instance = ids.get(`${parent}/${slice?.[2]}`)
    if (slice === null || instance === undefined) continue
    devices.push({ parent, uuid: slice[3] ?? '', profile: slice[1] ?? '', ...instance, capabilityPaths: [] })
  }
  return devices
}

/**
 * Reads instance ids from the XML of `nvidia-smi -q -x`. Its `<mig_device>` blocks have the same device numbers as
 * `-L`.
 */
export function parseMigIds(xml: string): MigIds {
  const ids: MigIds = new Map()
  for (const gpu of xml.split(/<gpu id=/).slice(1)) {
    const uuid = /<uuid>(GPU-[0-9a-f-]+)<\/uuid>/i.exec(gpu)?.[1]
    for (const rest of gpu.split('<mig_device>').slice(1)) {
      const [block = ''] = rest.split('</mig_device>', 1)
      const readNumber = (tag: string): number =>
        Number(new RegExp(`<${tag}>\\s*(\\d+)`).exec(block)?.[1] ?? Number.NaN)
      const found = {
        gpuInstance: readNumber('gpu_instance_id'),
        computeInstance: readNumber('compute_instance_id'),
        vramMib: readNumber('total')
      }
      if (Object.values(found).every(Number.isInteger)) ids.set(`${uuid}/${readNumber('index')}`, found)
    }
  }
  return ids
}

/**
 * Parses mig-minors, whose lines look like `gpu0/gi1/ci0/access 13`. Returns a function that finds the capability nodes
 * of a slice.
 */
export function parseMigMinors(
  text: string
): (minor: number, gpuInstance: number, computeInstance: number) => string[] {
  const minors = new Map([...text.matchAll(/^(\S+) (\d+)$/gm)].map(([, name = '', minor = '']) => [name, minor]))
  return (minor, gpuInstance, computeInstance) => {
    const instance = `gpu${minor}/gi${gpuInstance}`
    return [`${instance}/access`, `${instance}/ci${computeInstance}/access`].flatMap((name) =>
      minors.has(name) ? [`/dev/nvidia-caps/nvidia-cap${minors.get(name)}`] : []
    )
  }
}
