/** Finds where this host has mounted its cgroup hierarchies. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { readText } from './read.ts'

/**
 * Controllers that the limits need, and `cpuacct`, from which programs read their CPU usage. `devices` and `cpuacct`
 * exist as controllers only in v1.
 */
export const CONTROLLERS = ['memory', 'pids', 'cpu', 'cpuacct', 'devices'] as const
export type Controller = (typeof CONTROLLERS)[number]

/**
 * The cgroup hierarchies of this host. When the node runs as a system service, its own cgroup replaces the cgroup2
 * mount point.
 */
export interface CgroupLayout {
  /** Mount point of the cgroup2 hierarchy. */
  unified?: string
  controllers: Partial<Record<Controller, { version: 1 | 2; mount: string }>>
  /**
   * Mount point of v1's `cpuset`. Swarm sets no limit with it, but Java ignores all cgroup limits unless it can see
   * this controller.
   */
  cpuset?: string
}

/** Reads the layout from the mount table. If both versions list a controller, only the v1 controller is enabled. */
export function detectLayout(mounts: string = readFileSync('/proc/self/mounts', 'utf8')): CgroupLayout {
  const layout: CgroupLayout = { controllers: {} }
  const lines = mounts.split('\n').map((line) => line.split(' '))
  for (const [, mount = '', type] of lines) {
    if (type !== 'cgroup2' || layout.unified !== undefined) continue
    layout.unified = mount
    for (const name of readWords(join(mount, 'cgroup.controllers'))) {
      if (isController(name)) layout.controllers[name] = { version: 2, mount }
    }
  }
  for (const [, mount = '', type, options = ''] of lines) {
    if (type !== 'cgroup') continue
    for (const name of options.split(',')) {
      if (isController(name)) layout.controllers[name] = { version: 1, mount }
      if (name === 'cpuset') layout.cpuset = mount
    }
  }
  return layout
}

/** The version that limits memory on this host, or 'none' if memory cannot be limited. */
export function memoryVersion(layout: CgroupLayout): 'v2' | 'v1' | 'none' {
  const memory = layout.controllers.memory
  return memory === undefined ? 'none' : memory.version === 2 ? 'v2' : 'v1'
}

function isController(name: string): name is Controller {
  return (CONTROLLERS as readonly string[]).includes(name)
}

export function readWords(file: string): string[] {
  return readText(file)
    .split(/\s+/)
    .filter((word) => word !== '')
}
