/**
 * GPU device nodes. NVIDIA's driver and udev create only some of them at boot: `/dev/nvidia-uvm`, which every CUDA
 * program needs, appears only when a root process first requests it. This module creates the missing ones with NVIDIA's
 * own tool or, if that is not installed, from the device numbers in /proc.
 */
import { accessSync, constants, mkdirSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { findTool, runUnchecked } from '../host/command.ts'
import { namesIn } from '../host/read.ts'
import { isRoot } from '../host/user.ts'
import { PrivilegedError } from '../error.ts'
import { capabilityFile, gpuAddress } from './gpu-proc.ts'
import type { GpuDevice } from '../verbs.ts'

/** The major number of NVIDIA's control node and GPUs. Other nodes get one when their module is loaded. */
const NVIDIA_MAJOR = 195

/** A device node that a GPU needs. */
interface DeviceNode {
  path: string
  /** How to create the node. Absent for nodes that the kernel creates itself, and for those of a missing GPU. */
  creation?: {
    /** The major number, or the name under which /proc/devices lists it. */
    major: number | string
    minor: number
    /** The `nvidia-modprobe` options that create the node. */
    options: string[]
  }
  /** What to do if it stays missing. */
  fix: string
}

/** The device nodes of leased GPUs. */
export interface GpuNodes {
  paths: string[]
  /** Groups that grant access to the restricted nodes. The job's user must be in them. */
  groups: number[]
}

/** Creates the missing device nodes. Rejects with `gpu-missing` if a GPU still lacks one that it needs. */
export async function prepareDeviceNodes(gpus: readonly GpuDevice[]): Promise<GpuNodes> {
  const paths = new Set<string>()
  const groups = new Set<number>()
  for (const gpu of gpus) {
    for (const node of deviceNodesOf(gpu)) {
      if (paths.has(node.path)) continue
      await makeNode(node)
      const { path } = node
      const access = accessTo(path)
      if (access === 'root' && !isRoot())
        throw gpuMissingError(`you may not open ${path}: ask an administrator to add you to its group`)
      if (access === 'root')
        throw gpuMissingError(`only root may open ${path}: sudo chgrp video ${path} && sudo chmod 660 ${path}`)
      if (access !== 'all') groups.add(access)
      paths.add(path)
    }
    const render = renderNodeOf(gpu)
    const access = render === undefined ? 'root' : accessTo(render)
    if (render !== undefined && access !== 'root') paths.add(render)
    if (typeof access === 'number') groups.add(access)
  }
  // Debuggers and profilers use this one.
  const uvmToolsPath = '/dev/nvidia-uvm-tools'
  if (paths.has('/dev/nvidia-uvm') && isDevice(uvmToolsPath)) paths.add(uvmToolsPath)
  return { paths: [...paths], groups: [...groups] }
}

/**
 * Whether these are unsliced NVIDIA GPUs, and include every GPU that this process may open. `access` also respects a
 * device cgroup.
 */
export function includesAllGpus(gpus: readonly GpuDevice[]): boolean {
  if (gpus.some(({ uuid, driver }) => uuid.startsWith('MIG-') || driver === 'wsl')) return false
  return namesIn('/dev')
    .filter((name) => /^nvidia\d+$/.test(name) && mayOpen(`/dev/${name}`))
    .every((name) => gpus.some(({ minor }) => name === `nvidia${minor}`))
}

function deviceNodesOf({ minor, migCapabilityPaths, driver = 'nvidia' }: GpuDevice): DeviceNode[] {
  if (driver === 'wsl') return [{ path: '/dev/dxg', fix: 'update WSL: `wsl --update` in Windows' }]
  if (driver === 'amd') {
    const fix = "load AMD's driver: modprobe amdgpu"
    return ['/dev/kfd', `/dev/dri/renderD${minor}`].map((path) => ({ path, fix }))
  }
  const isPresent = gpuAddress(minor) !== undefined
  const nvidiaNode = (path: string, number: number): DeviceNode => {
    const creation = { major: NVIDIA_MAJOR, minor: number, options: [`-c=${number}`] }
    return {
      path,
      ...(isPresent ? { creation } : {}),
      fix: '`nvidia-smi` shows what is wrong with the driver or the GPU'
    }
  }
  return [
    nvidiaNode('/dev/nvidiactl', 255),
    {
      path: '/dev/nvidia-uvm',
      creation: { major: 'nvidia-uvm', minor: 0, options: ['-u', '-c=0'] },
      fix: 'no CUDA program starts without it, and `sudo modprobe nvidia-uvm` shows why its module is not loaded'
    },
    nvidiaNode(`/dev/nvidia${minor}`, minor),
    ...(migCapabilityPaths ?? []).map(capabilityNode)
  ]
}

/**
 * The render node through which EGL and Vulkan share buffers on an unsliced NVIDIA GPU, if the `nvidia-drm` module has
 * created one. CUDA works without it. `/dev/dri/cardN` and `/dev/nvidia-modeset` control the owner's screens, so no job
 * gets them.
 */
function renderNodeOf({ minor, migCapabilityPaths = [], driver = 'nvidia' }: GpuDevice): string | undefined {
  if (driver !== 'nvidia' || migCapabilityPaths.length > 0) return undefined
  const link = `/dev/dri/by-path/pci-${gpuAddress(minor)}-render`
  return isDevice(link) ? realpathSync(link) : undefined
}

export function isRenderNode(path: string): boolean {
  return path.startsWith('/dev/dri/renderD')
}

/** The node through which a job may use a MIG slice. */
function capabilityNode(path: string): DeviceNode {
  const minor = Number(/^\/dev\/nvidia-caps\/nvidia-cap([0-9]+)$/.exec(path)?.[1])
  const file = capabilityFile(minor)
  if (file === undefined)
    throw gpuMissingError(`${path} belongs to no MIG slice: \`nvidia-smi -L\` lists the existing slices`)
  const creation = { major: 'nvidia-caps', minor, options: ['-f', file] }
  return { path, creation, fix: `sudo nvidia-modprobe -f ${file}` }
}

async function makeNode({ path, creation, fix }: DeviceNode): Promise<void> {
  const isReady = (): boolean => isDevice(path, creation && { major: majorOf(creation.major), minor: creation.minor })
  if (isReady()) return
  if (creation !== undefined) {
    if (findTool('nvidia-modprobe') !== undefined) await runUnchecked(['nvidia-modprobe', ...creation.options])
    else if (creation.major === 'nvidia-uvm' && findTool('modprobe') !== undefined)
      await runUnchecked(['modprobe', 'nvidia-uvm'])
    const major = majorOf(creation.major)
    if (!isReady() && major !== undefined && isRoot()) {
      mkdirSync(dirname(path), { recursive: true, mode: 0o755 })
      await runUnchecked(['mknod', '-m', '666', path, 'c', String(major), String(creation.minor)])
    }
  }
  if (!isReady()) throw gpuMissingError(`its device node ${path} is missing: ${fix}`)
}

/**
 * Who may open a device node: all users, the group with the returned GID, or only root. Some distributions assign these
 * nodes to a group such as `video` or `render`. A sandbox has no other files or nodes of that group.
 */
function accessTo(path: string): 'all' | number | 'root' {
  // Without root, a job runs with the user and groups of the Swarm process.
  if (!isRoot()) return mayOpen(path) ? 'all' : 'root'
  const { mode, gid } = statSync(path)
  if ((mode & 0o006) === 0o006) return 'all'
  return (mode & 0o060) === 0o060 && gid !== 0 ? gid : 'root'
}

function mayOpen(path: string): boolean {
  try {
    accessSync(path, constants.R_OK | constants.W_OK)
    return true
  } catch {
    return false
  }
}

/** Whether a path is a character device, with these numbers if they are given. */
function isDevice(path: string, numbers?: { major: number | undefined; minor: number }): boolean {
  const stats = statSync(path, { throwIfNoEntry: false })
  if (stats?.isCharacterDevice() !== true) return false
  return numbers === undefined || deviceNumber(path) === `c ${numbers.major}:${numbers.minor}`
}

/** The major number that the kernel has given to a module. Undefined while the module is not loaded. */
function majorOf(major: number | string): number | undefined {
  if (typeof major === 'number') return major
  const match = new RegExp(`^ *([0-9]+) ${major}$`, 'm').exec(readFileSync('/proc/devices', 'utf8'))
  return match === null ? undefined : Number(match[1])
}

/** A device's numbers as cgroups write them: `c MAJOR:MINOR`. */
export function deviceNumber(path: string): string {
  // As glibc's gnu_dev_major and gnu_dev_minor do.
  const number = BigInt(statSync(path).rdev)
  return `c ${(number >> 8n) & 0xfffn}:${(number & 0xffn) | ((number >> 12n) & 0xfff00n)}`
}

function gpuMissingError(reason: string): PrivilegedError {
  return new PrivilegedError('gpu-missing', reason)
}
