/**
 * For tests: a machine with an RTX 4090 that is not there, for a node of a testnet. Driver, device nodes, kernel log and
 * CUDA are stand-ins, and everything of Swarm is real. Tests decide how the GPU is doing.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { FakeGpu, UUID } from '../../node/lease/gpus/_cuda.ts'
import { confineSetting } from './plan.ts'

/** What `nvidia-smi` says of the GPU. */
export interface GpuState {
  utilisationPct: number
  memoryMib: number
  /** The process id of a program of the machine's owner that computes. */
  program?: number
}

/**
 * Answers field by field, like NVIDIA's. Its loops look more often than they are asked to, so that tests wait less. In a
 * sandbox it lists the GPUs that can be seen there.
 */
const nvidiaSmi = (compute: string): string => `#!/bin/sh
query() {
  utilisation=0 memory=1
  [ ! -e /usr/local/nvidia/lib64/state ] || . /usr/local/nvidia/lib64/state
  row=
  for field in $(echo "$1" | tr , ' '); do
    case $field in
      index) value=0 ;;
      uuid) value=${UUID} ;;
      name) value="NVIDIA GeForce RTX 4090" ;;
      pci.bus_id) value=00000000:65:00.0 ;;
      memory.total) value=24564 ;;
      memory.used) value=$memory ;;
      driver_version) value=580.65.06 ;;
      utilization.gpu) value=$utilisation ;;
      temperature.gpu) value=61 ;;
      power.draw) value=312.50 ;;
      power.limit) value=450.00 ;;
      compute_cap) value=${compute} ;;
      pstate) value=P0 ;;
      *) value="[N/A]" ;;
    esac
    row="$row, $value"
  done
  echo "\${row#, }"
}
processes() {
  program=
  [ ! -e /usr/local/nvidia/lib64/state ] || . /usr/local/nvidia/lib64/state
  echo "GPU 00000000:65:00.0"
  if [ -z "$program" ]; then echo "    Processes                             : None"
  else printf '    Processes\\n        Process ID                        : %s\\n            Type                          : C\\n            Name                          : /usr/bin/blender\\n            Used GPU Memory               : 9000 MiB\\n' $program
  fi
  echo
}
case "$*" in
  -L) for node in /dev/nvidia[0-9]*; do [ ! -c $node ] || echo "GPU 0: NVIDIA GeForce RTX 4090 (UUID: ${UUID})"; done ;;
  --query-gpu=*\\ -l\\ *) while query "\${1#*=}"; do sleep 0.5; done ;;
  --query-gpu=*) query "\${1#*=}" ;;
  -q\\ -d\\ PIDS\\ -l\\ *) while processes; do sleep 0.5; done ;;
esac
`

const FILES = {
  'driver/nvidia/gpus/0000:17:00.0/information': '',
  'driver/nvidia/gpus/0000:65:00.0/information': `GPU UUID: \t ${UUID}\nDevice Minor: \t 1\n`,
  // A pipe stands for the kernel's log.
  nodes: `mknod -m 666 /dev/nvidiactl c 195 255
mknod -m 666 /dev/nvidia1 c 195 1
rm -f /dev/kmsg
mkfifo /dev/kmsg\n`
}

export class GpuMachine {
  readonly #gpu: FakeGpu

  private constructor(gpu: FakeGpu) {
    this.#gpu = gpu
  }

  /** @param compute the compute capability that the GPU reports */
  static async start(compute = '8.9'): Promise<GpuMachine> {
    return new GpuMachine(await FakeGpu.start({ ...FILES, 'local/bin/nvidia-smi': nvidiaSmi(compute) }))
  }

  /** The entry point of the command `swarm` for a node on this machine. */
  readonly main = fileURLToPath(new URL('_gpu-main.ts', import.meta.url))

  /** Settings of a node on this machine. */
  get env(): Record<string, string> {
    return { GPU_MACHINE: String(this.#gpu.host.pid), ...confineSetting('provider') }
  }

  /** Sets what `nvidia-smi` says from now on. */
  set({ utilisationPct, memoryMib, program }: GpuState): void {
    const text = `utilisation=${utilisationPct} memory=${memoryMib} program=${program ?? ''}\n`
    writeFileSync(join(this.#gpu.host.libraries, 'state'), text)
  }

  /** Sets how CUDA behaves from now on, as in `FakeGpu.plan`. */
  plan(text?: string): void {
    this.#gpu.plan(text)
  }

  /** The driver reports an error of the GPU, as the kernel's log has it. */
  report(xid: number, text: string): void {
    const line = `4,1,100,-;NVRM: Xid (PCI:0000:65:00): ${xid}, pid='<unknown>', name=<unknown>, ${text}\n`
    writeFileSync(`/proc/${this.#gpu.host.pid}/root/dev/kmsg`, line)
  }

  async stop(): Promise<void> {
    await this.#gpu.stop()
  }
}
