/**
 * For tests: a host with GPUs that are not there. A process of its own has private mounts over /dev, /proc/driver,
 * /proc/devices, /etc and /usr/local, with what NVIDIA's driver would have there. The sandboxes that it makes are real. Opening
 * a stand-in node fails with ENXIO if that is allowed, since no driver has its number.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { tempFolder } from './_lab.ts'
import type { GpuDevice } from './verbs.ts'

/** A function that the process shall call. */
export interface GpuHostCall {
  /** URL of the module that exports it. */
  module: string
  name: string
  args: unknown[]
}

const MOUNT_SCRIPT = `set -e
mount --make-rprivate /
mount -t tmpfs none "$1/dev"
for node in null zero full random urandom tty ptmx net fuse kmsg; do [ ! -e /dev/$node ] || cp -a /dev/$node "$1/dev/"; done
mkdir "$1/dev/pts" "$1/dev/shm"
for link in fd stdin stdout stderr; do cp -a /dev/$link "$1/dev/"; done
mount --rbind /dev/pts "$1/dev/pts"
mount --rbind /dev/shm "$1/dev/shm"
mount --rbind "$1/dev" /dev
mount --bind "$1/driver" /proc/driver
mount --bind "$1/devices" /proc/devices
mount -t overlay -o "lowerdir=$1/local:/usr/local" none /usr/local
[ ! -d "$1/etc" ] || mount -t overlay -o "lowerdir=$1/etc:/etc" none /etc
mount --bind "$1/libraries" /usr/local/nvidia/lib64
sh -e "$1/nodes"
shift
exec "$@"`

/** Like NVIDIA's own: it makes the nodes that it is asked for, with mode 0666. */
const MODPROBE = `#!/bin/sh
echo "$*" >>FOLDER/calls
module=195
for option; do
  case $option in
    -u) module=510 ;;
    -c=*) number=\${option#-c=} ;;
    -f) module=511 ;;
    /proc/*) number=$(sed -n 's/^DeviceFileMinor: //p' "$option") ;;
  esac
done
case $module-$number in
  510-*) node=nvidia-uvm ;;
  511-*) node=nvidia-caps/nvidia-cap$number; mkdir -p /dev/nvidia-caps ;;
  195-255) node=nvidiactl ;;
  *) node=nvidia$number ;;
esac
rm -f /dev/$node
mknod -m 666 /dev/$node c $module $number
`

const INFORMATION = (minor: number): string =>
  `Model: \t\t NVIDIA A100-SXM4-40GB\nIRQ:   \t\t 12${minor}\nGPU UUID: \t GPU-${minor}\nDevice Minor: \t ${minor}\nGPU Excluded:\t No\n`

/** What such a host has after a boot, by path in its folder: two GPUs, the first of which has a MIG slice. */
const FILES: Record<string, string> = {
  devices:
    'Character devices:\n  1 mem\n195 nvidia\n195 nvidiactl\n510 nvidia-uvm\n511 nvidia-caps\n\nBlock devices:\n',
  nodes:
    'mknod -m 666 /dev/nvidiactl c 195 255\nmknod -m 666 /dev/nvidia0 c 195 0\nmknod -m 666 /dev/nvidia1 c 195 1\n',
  'driver/nvidia/params': 'DeviceFileMode: 438\nModifyDeviceFiles: 1\n',
  'driver/nvidia/version': 'NVRM version: NVIDIA UNIX x86_64 Kernel Module  580.65.06\n',
  'driver/nvidia/gpus/0000:17:00.0/information': INFORMATION(0),
  'driver/nvidia/gpus/0000:65:00.0/information': INFORMATION(1),
  'driver/nvidia-caps/mig-minors': 'config 1\nmonitor 2\ngpu0/gi1/access 12\ngpu0/gi1/ci0/access 13\n',
  'driver/nvidia/capabilities/gpu0/mig/gi1/access': 'DeviceFileMinor: 12\nDeviceFileMode: 438\n',
  'driver/nvidia/capabilities/gpu0/mig/gi1/ci0/access': 'DeviceFileMinor: 13\nDeviceFileMode: 438\n'
}

export class GpuHost {
  readonly #folder: ReturnType<typeof tempFolder>
  readonly #child: ChildProcess

  private constructor(folder: ReturnType<typeof tempFolder>, child: ChildProcess) {
    this.#folder = folder
    this.#child = child
  }

  /**
   * Starts a host.
   * @param changes files besides the usual ones, or in place of them. An empty one is left out.
   * @param searchPath `LD_LIBRARY_PATH` of the node there
   */
  static async start(changes: Record<string, string> = {}, searchPath?: string): Promise<GpuHost> {
    const folder = tempFolder()
    chmodSync(folder.path, 0o755)
    for (const name of ['dev', 'driver', 'libraries', 'local/nvidia/lib64'])
      mkdirSync(join(folder.path, name), { recursive: true })
    const files = { ...FILES, 'local/bin/nvidia-modprobe': MODPROBE, ...changes }
    for (const [name, text] of Object.entries(files)) {
      if (text === '') continue
      const path = join(folder.path, name)
      mkdirSync(dirname(path), { recursive: true })
      writeFileSync(path, text.replaceAll('FOLDER', folder.path))
      if (name.startsWith('local/bin/')) chmodSync(path, 0o755)
    }
    const program = fileURLToPath(new URL('./_gpu-member.ts', import.meta.url))
    const argv = ['--mount', 'sh', '-c', MOUNT_SCRIPT, 'sh', folder.path, process.execPath, program]
    const env = searchPath === undefined ? process.env : { ...process.env, LD_LIBRARY_PATH: searchPath }
    const child = spawn('unshare', argv, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'], env })
    const ready = await Promise.race([once(child, 'message'), once(child, 'exit')])
    if (ready[0] !== 'ready') throw new Error('a host with stand-in GPUs cannot be made: see above')
    return new GpuHost(folder, child)
  }

  /** The process whose mounts are those of the host. */
  get pid(): number {
    return this.#child.pid ?? 0
  }

  /** The folder of the driver's libraries, which is /usr/local/nvidia/lib64 there. */
  get libraries(): string {
    return join(this.#folder.path, 'libraries')
  }

  /** Calls an exported function of a module there. Arguments and result have to be JSON. */
  async call(module: URL, name: string, ...args: unknown[]): Promise<unknown> {
    this.#child.send({ module: module.href, name, args } satisfies GpuHostCall)
    const [{ value, error }] = (await once(this.#child, 'message')) as [{ value?: unknown; error?: string }]
    if (error !== undefined) throw new Error(error)
    return value
  }

  /** Runs a shell script in a new sandbox with these GPUs. Resolves with its output, or the reason of a refusal. */
  async sh(gpus: GpuDevice[], script: string): Promise<string> {
    return (await this.call(new URL('./_sandboxes.ts', import.meta.url), 'outputIn', { gpus }, script)) as string
  }

  /** Runs a program there, outside of any sandbox. */
  async run(argv: string[]): Promise<{ code: number; output: string }> {
    return (await this.call(new URL(import.meta.url), 'runProgram', argv)) as { code: number; output: string }
  }

  /** The arguments of each call of `nvidia-modprobe` so far. */
  calls(): string[] {
    try {
      return readFileSync(join(this.#folder.path, 'calls'), 'utf8').trim().split('\n')
    } catch {
      return []
    }
  }

  async stop(): Promise<void> {
    const ended = once(this.#child, 'exit')
    this.#child.disconnect()
    await ended
    this.#folder.remove()
  }
}

/** Runs a program to its end. Its output includes stderr. */
export async function runProgram(argv: [string, ...string[]]): Promise<{ code: number; output: string }> {
  const child = spawn(argv[0], argv.slice(1), { stdio: ['ignore', 'pipe', 'pipe'] })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk: Buffer) => (output += chunk.toString()))
  const [code] = (await once(child, 'close')) as [number]
  return { code, output }
}
