/**
 * Determines which GPUs a scheduler or container runtime assigned to this process. `nvidia-smi` and `amd-smi` ignore
 * variables such as `CUDA_VISIBLE_DEVICES`, and list other users' GPUs too. If a variable is ambiguous, no GPU counts
 * as assigned.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { UnitId } from '../../../protocol/messages/messages.ts'
import { namesIn, readText } from '../privileged/host/read.ts'
import type { AmdGpu } from './amd.ts'
import type { NvidiaGpu } from './nvidia-rows.ts'

export interface VisibleGpus {
  /** GPUs and MIG slices, in the order in which programs see them. */
  units: UnitId[]
  problems: string[]
}

interface DetectedGpus {
  gpus: readonly NvidiaGpu[]
  amdGpus: readonly AmdGpu[]
}

/** The devices that a variable selects, and the problem if it could not be applied fully. */
interface Selection<T> {
  selected: T[]
  problem?: string
}

const NO_MPS = 'selects MPS, which Swarm does not support, so no GPU is offered; use whole GPUs or MIG slices'

/** @param root the parent of /sys, /dev and /var; tests override it */
export function visibleGpus({ gpus, amdGpus }: DetectedGpus, env: NodeJS.ProcessEnv, root = '/'): VisibleGpus {
  const problems: string[] = []
  const applyVariable: ApplyVariable = (variable, all, select) => {
    const value = env[variable]
    if (value === undefined || all.length === 0) return all
    const { selected, problem = selected.length === 0 ? 'hides all GPUs, so none is offered' : '' } = select(value)
    if (problem !== '') problems.push(`${variable}=${value} ${problem}`)
    return selected
  }
  // With MPS, only the MPS server may open the GPU, and sandboxes cannot reach that server.
  const detected = gpus.flatMap(unitsOf)
  const all = applyVariable('CUDA_MPS_PIPE_DIRECTORY', detected, (folder) =>
    namesIn(join(root, folder)).includes('control') ? { selected: [], problem: NO_MPS } : { selected: detected }
  )
  const containerVisible = applyVariable('NVIDIA_VISIBLE_DEVICES', all, (value) =>
    nvidiaContainerUnits(value === 'void' ? mountedList(root) : value, gpus)
  )
  const cudaVisible = applyVariable('CUDA_VISIBLE_DEVICES', all, (value) => cudaUnits(value, gpus, env))
  const nvidia = cudaVisible.filter((unit) => containerVisible.includes(unit))
  if (nvidia.length === 0 && cudaVisible.length > 0 && containerVisible.length > 0)
    problems.push('CUDA_VISIBLE_DEVICES and NVIDIA_VISIBLE_DEVICES name different GPUs, so none is offered')
  return { units: [...nvidia, ...amdUnits(amdGpus, env, root, applyVariable)], problems }
}

/**
 * Checks the visible GPUs against the count that a scheduler assigned. A privileged container sees all of the machine's
 * GPUs, and with CDI (the Container Device Interface) no variable says which are assigned. If `missing` is set, it is
 * the reason why the machine must not offer anything.
 */
export function assignedGpus(visible: VisibleGpus, count: number | undefined): VisibleGpus & { missing?: string } {
  if (count === 0) return { units: [], problems: [] }
  const found = visible.units.length
  if (count === undefined || found === count) return visible
  const counts = `this node sees ${found} GPU${found === 1 ? '' : 's'} but was assigned ${count}`
  const [why = 'check the driver, and in Kubernetes the runtimeClassName'] = visible.problems
  if (found === 0) return { ...visible, missing: `${counts}; ${why}` }
  if (found < count) return { ...visible, problems: [...visible.problems, counts] }
  const missing = `${counts}, and no variable such as NVIDIA_VISIBLE_DEVICES says which; assign it all ${found}, or use a container without privileges`
  return { ...visible, units: [], missing }
}

/** The GPUs to which these units belong. */
export function gpusWith(units: readonly UnitId[], { gpus, amdGpus }: DetectedGpus): Array<NvidiaGpu | AmdGpu> {
  return [
    ...gpus.filter((gpu) => unitsOf(gpu).some((unit) => units.includes(unit))),
    ...amdGpus.filter(({ id }) => units.includes(id))
  ]
}

type ApplyVariable = <T>(variable: string, all: T[], select: (value: string) => Selection<T>) => T[]

function unitsOf(gpu: NvidiaGpu): UnitId[] {
  return gpu.migEnabled ? gpu.mig.map(({ uuid }) => uuid) : [gpu.uuid]
}

function entriesOf(value: string): string[] {
  return value.split(',').map((entry) => entry.trim())
}

/** As with strtol, text after the digits is ignored. */
function indexIn(entry: string): number {
  return Number.parseInt(entry, 10)
}

function hasPrefix(name: string, prefix: string): boolean {
  return /^(GPU|MIG)-./.test(prefix) && name.toLowerCase().startsWith(prefix.toLowerCase())
}

/**
 * Parses a device list as CUDA does: it ends at the first entry that does not match exactly one device, and a duplicate
 * invalidates all of it.
 */
function parseDeviceList<T>(value: string, find: (entry: string) => T[]): Selection<T> {
  const selected: T[] = []
  for (const entry of entriesOf(value)) {
    if (entry === '' || indexIn(entry) < 0) break
    const [device, other] = find(entry)
    if (device === undefined || other !== undefined) {
      const count = device === undefined ? 'no GPU' : 'several GPUs'
      return { selected, problem: `ends at "${entry}", which matches ${count} here; only GPUs before it are offered` }
    }
    if (selected.includes(device)) return { selected: [], problem: 'names a GPU twice, so none is offered' }
    selected.push(device)
  }
  return { selected }
}

function slicesNamed(entry: string, gpus: readonly NvidiaGpu[]): UnitId[] {
  // Drivers before R470 name a slice by its GPU and its instances.
  const [, parent = '', instances] = /^MIG-(GPU-[^/]+)\/(\d+\/\d+)$/.exec(entry) ?? []
  return gpus
    .flatMap(({ mig }) => mig)
    .filter((slice) =>
      instances === undefined
        ? hasPrefix(slice.uuid, entry)
        : hasPrefix(slice.parent, parent) && instances === `${slice.gpuInstance}/${slice.computeInstance}`
    )
    .map(({ uuid }) => uuid)
}

/** Under a device cgroup, CUDA and `nvidia-smi` both number the accessible GPUs from 0. */
function cudaUnits(value: string, gpus: readonly NvidiaGpu[], env: NodeJS.ProcessEnv): Selection<UnitId> {
  let indexMatchCount = 0
  const selection = parseDeviceList(value, (entry) => {
    const numbered = gpus.filter(({ index }) => index === indexIn(entry))
    indexMatchCount += numbered.length
    const named = [...numbered, ...gpus.filter(({ uuid }) => hasPrefix(uuid, entry))]
    // For a GPU in MIG mode, CUDA uses the first slice.
    return [...named.flatMap((gpu) => unitsOf(gpu).slice(0, 1)), ...slicesNamed(entry, gpus)]
  })
  if (indexMatchCount === 0 || indexMatchCount === gpus.length) return selection
  const ambiguous = (why: string, fix = ''): Selection<UnitId> => ({
    selected: [],
    problem: `is ambiguous because ${why}, so no GPU is offered; ${fix}use the UUIDs from \`nvidia-smi -L\``
  })
  if (gpus.some(({ index, migEnabled }, at) => index !== at || migEnabled))
    return ambiguous('CUDA skips GPUs on a machine with MIG or a failed GPU')
  // CUDA's default order is "fastest first", by a heuristic that is not documented.
  if (env['CUDA_DEVICE_ORDER'] !== 'PCI_BUS_ID' && new Set(gpus.map(({ name }) => name)).size > 1)
    return ambiguous('CUDA sorts different models by speed', 'set CUDA_DEVICE_ORDER=PCI_BUS_ID, or ')
  return selection
}

/**
 * Returns the entries of a container runtime's variable that still need to be applied, as in a privileged container,
 * which sees all GPUs. Returns undefined if the runtime has applied it: its indices are the host's, and are meaningless
 * after renumbering.
 * @param visibleCount the number of devices that this process can see
 */
function containerEntries(value: string, visibleCount: number): string[] | undefined {
  // Kubernetes' device plugin can pass the list as a folder. CDI names look like `nvidia.com/gpu=0`.
  const entries = (value.startsWith('/') ? namesIn(value) : entriesOf(value))
    .map((entry) => entry.replace(/^.*=/, ''))
    .filter(Boolean)
  // The value is `void` when the devices were injected by another mechanism.
  if (entries.length === 0 || entries.includes('all') || entries.includes('void')) return undefined
  return entries.every((entry) => /^\d+(:\d+)?$/.test(entry)) && visibleCount <= new Set(entries).size
    ? undefined
    : entries
}

/**
 * Reads the device list that the device plugin's `volume-mounts` strategy provides. It still exists when the container
 * toolkit sets the variable to `void`.
 */
function mountedList(root: string): string {
  return namesIn(join(root, 'var/run/nvidia-container-devices'))
    .filter((name) => /^(GPU-|MIG-|\d)/.test(name))
    .join()
}

function nvidiaContainerUnits(value: string, gpus: readonly NvidiaGpu[]): Selection<UnitId> {
  const all = gpus.flatMap(unitsOf)
  const selected = containerEntries(value, value.includes(':') ? all.length : gpus.length)?.flatMap((entry) => [
    ...gpus.filter(({ index, uuid }) => entry === String(index) || entry === uuid).flatMap(unitsOf),
    ...gpus.flatMap((gpu) => unitsOf(gpu).filter((_, at) => entry === `${gpu.index}:${at}`)),
    ...slicesNamed(entry, gpus)
  ])
  return { selected: selected ?? all }
}

/** A GPU as ROCm sees it. Integrated graphics count too. */
interface RocmDevice {
  renderMinor: number
  uuid: string
}

/** ROCr filters first. HIP then renumbers the remaining GPUs, and applies the first of its variables that is set. */
function amdUnits(
  gpus: readonly AmdGpu[],
  env: NodeJS.ProcessEnv,
  root: string,
  applyVariable: ApplyVariable
): UnitId[] {
  const hip = ['HIP_VISIBLE_DEVICES', 'CUDA_VISIBLE_DEVICES', 'GPU_DEVICE_ORDINAL'].find((name) => name in env)
  const variables = ['ROCR_VISIBLE_DEVICES', hip ?? ''].filter((name) => name in env)
  let devices = gpus.length === 0 ? [] : rocmDevices(root)
  const containerVisible = applyVariable('AMD_VISIBLE_DEVICES', [...gpus], (value) => {
    const entries = containerEntries(value, gpus.length)
    const isNamed = ({ index, renderMinor }: AmdGpu, entry: string): boolean =>
      entry === String(index) ||
      devices.some((device) => device.renderMinor === renderMinor && device.uuid === rocmUuid(entry))
    return { selected: gpus.filter((gpu) => entries?.some((entry) => isNamed(gpu, entry)) ?? true) }
  })
  let units = containerVisible.map(({ id }) => id)
  for (const variable of variables)
    units = applyVariable(variable, units, (value) => {
      const list = parseDeviceList(value, (entry) =>
        devices.filter(({ uuid }, at) => at === indexIn(entry) || hasPrefix(uuid, entry))
      )
      devices = list.selected
      const named = devices.flatMap(({ renderMinor }) =>
        containerVisible.filter((gpu) => gpu.renderMinor === renderMinor)
      )
      return { ...list, selected: named.map(({ id }) => id) }
    })
  return units
}

function rocmUuid(hex: string): string {
  return `GPU-${hex.toLowerCase().replace(/^0x/, '').padStart(16, '0')}`
}

/** The accessible GPUs in the driver's order, which is not that of `amd-smi`. A device cgroup makes the others unreadable. */
function rocmDevices(root: string): RocmDevice[] {
  const folder = join(root, 'sys/class/kfd/kfd/topology/nodes')
  return namesIn(folder)
    .toSorted((a, b) => Number(a) - Number(b))
    .flatMap((node) => {
      const text = readText(join(folder, node, 'properties'))
      const value = (name: string): string => new RegExp(`^${name} (\\d+)$`, 'm').exec(text)?.[1] ?? '0'
      const renderMinor = Number(value('drm_render_minor'))
      if (!existsSync(join(root, `dev/dri/renderD${renderMinor}`))) return []
      return [{ renderMinor, uuid: rocmUuid(BigInt(value('unique_id')).toString(16)) }]
    })
}
