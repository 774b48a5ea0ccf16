import test from 'ava'
import { type InstanceProcess, parseGpuRow, ProcessReader } from './smi-output.ts'

function processesOf(text: string) {
  const gpus = new Map<string, InstanceProcess[]>()
  const reader = new ProcessReader((busId, processes) => gpus.set(busId, processes))
  for (const line of text.split('\n')) reader.read(line)
  return gpus
}

test('a row of nvidia-smi has a number for each value that the driver tells', (t) => {
  t.deepEqual(
    parseGpuRow('GPU-1b1ff1b8-5a0f-3f2b-9a53-6a1b0c7d2e11, 00000000:18:00.0, 97, 20480, 24564, 71, 412.73, 450.00'),
    {
      uuid: 'GPU-1b1ff1b8-5a0f-3f2b-9a53-6a1b0c7d2e11',
      busId: '00000000:18:00.0',
      utilisationPct: 97,
      memoryUsedMib: 20480,
      memoryTotalMib: 24564,
      temperatureC: 71,
      powerW: 412.73,
      powerLimitW: 450
    }
  )
  t.deepEqual(
    parseGpuRow('GPU-aa, 00000000:5E:00.0, [N/A], 13, 40960, 34, [Not Supported], [N/A]'),
    { uuid: 'GPU-aa', busId: '00000000:5E:00.0', memoryUsedMib: 13, memoryTotalMib: 40960, temperatureC: 34 },
    'as in MIG mode'
  )
})

test('messages and GPUs that are lost are no rows', (t) => {
  for (const line of [
    '',
    'No devices were found',
    'Unable to determine the device handle for GPU 0000:0B:00.0: GPU is lost.  Reboot the system to recover this GPU',
    '[GPU is lost], [GPU is lost], [GPU is lost], [GPU is lost], [GPU is lost], [GPU is lost], [GPU is lost], [GPU is lost]',
    'GPU-aa, 00000000:5E:00.0, [Unknown Error], [Unknown Error], [Unknown Error], [Unknown Error], [Unknown Error], [Unknown Error]',
    'GPU-aa, 00000000:5E:00.0, 1, 2'
  ])
    t.is(parseGpuRow(line), undefined, line)
})

test('the processes of each GPU are read with their kind, memory and MIG instance', (t) => {
  const gpus = processesOf(`
==============NVSMI LOG==============

Timestamp                                 : Thu May 14 06:37:56 2026
Driver Version                            : 580.95.05
CUDA Version                              : 13.0

Attached GPUs                             : 3
GPU 00000000:16:00.0
    Processes
        GPU instance ID                   : N/A
        Compute instance ID               : N/A
        Process ID                        : 1394
            Type                          : G
            Name                          : /usr/lib/xorg/Xorg
            Used GPU Memory               : 4 MiB
        GPU instance ID                   : N/A
        Compute instance ID               : N/A
        Process ID                        : 16722
            Type                          : C+G
            Name                          : /opt/game --a=b,c --x=y:z
            Used GPU Memory               : Not available

GPU 00000000:38:00.0
    Processes                             : None

GPU 00000000:B8:00.0
    Processes
        GPU instance ID                   : 2
        Compute instance ID               : 0
        Process ID                        : 101
            Type                          : M+C
            Name                          : python
            Used GPU Memory               : 23520 MiB

`)
  t.deepEqual(
    [...gpus],
    [
      [
        '00000000:16:00.0',
        [
          { pid: 1394, name: '/usr/lib/xorg/Xorg', memoryMib: 4, kind: 'graphics' },
          { pid: 16722, name: '/opt/game --a=b,c --x=y:z', memoryMib: 0, kind: 'both' }
        ]
      ],
      ['00000000:38:00.0', []],
      [
        '00000000:B8:00.0',
        [{ pid: 101, name: 'python', memoryMib: 23520, kind: 'compute', gpuInstance: 2, computeInstance: 0 }]
      ]
    ]
  )
})
