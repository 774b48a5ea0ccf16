/** For tests: a host with two stand-in GPUs, whose minors do not follow their indices. */
import { FakeGpu, UUID } from './_cuda.ts'

export const UUIDS = [UUID, UUID.replace('GPU-00', 'GPU-01')] as const
export const SERIAL = '1324021098765'

/** Lists the GPUs whose nodes it sees, so that it says the same in a sandbox as NVIDIA's would. */
const NVIDIA_SMI = `#!/bin/sh
gpu() {
  [ -c /dev/nvidia$2 ] || return 0
  case "$5" in
    -L) echo "GPU $1: NVIDIA A100-SXM4-40GB (UUID: $3)" ;;
    --query-gpu=*)
      row=
      for field in $(echo "\${5#*=}" | tr , ' '); do
        case $field in
          index) value=$1 ;;
          uuid) value=$3 ;;
          pci.bus_id) value=00000000:$4:00.0 ;;
          serial) value=${SERIAL} ;;
          name) value="NVIDIA A100-SXM4-40GB" ;;
          memory.total) value=40960 ;;
          driver_version) value=580.65.06 ;;
          utilization.gpu) value=0 ;;
          mig.mode.current) value=Disabled ;;
          compute_cap) value=8.0 ;;
          compute_mode) value=Default ;;
          pstate) value=P0 ;;
          *) value="[N/A]" ;;
        esac
        row="$row, $value"
      done
      echo "\${row#, }" ;;
  esac
}
gpu 0 1 ${UUIDS[0]} 17 "$1"
gpu 1 0 ${UUIDS[1]} 65 "$1"
`

const FILES = {
  'local/bin/nvidia-smi': NVIDIA_SMI,
  'driver/nvidia/gpus/0000:17:00.0/information': `GPU UUID: \t ${UUIDS[0]}\nDevice Minor: \t 1\n`,
  'driver/nvidia/gpus/0000:65:00.0/information': `GPU UUID: \t ${UUIDS[1]}\nDevice Minor: \t 0\n`,
  nodes: `mknod -m 666 /dev/nvidiactl c 195 255
mknod -m 666 /dev/nvidia0 c 195 0
mknod -m 666 /dev/nvidia1 c 195 1
mknod -m 666 /dev/nvidia-uvm c 510 0
touch /dev/host\n`
}

/** @param files see `GpuHost.start` */
export async function startTwoGpus(files: Record<string, string> = {}): Promise<FakeGpu> {
  return await FakeGpu.start({ ...FILES, ...files }, ['-DTWO_GPUS'])
}
