/** Says in one sentence what is wrong if `nvidia-smi` lists no GPU, and what helps. */
import type { SmiOutput } from '../privileged/gpu/smi.ts'

/** The driver's words, as nvidia-smi prints them, with what they mean and what to do. */
const KNOWN: ReadonlyArray<[words: RegExp, sentence: string]> = [
  [
    /Driver\/library version mismatch/i,
    'the NVIDIA driver was updated, but the old version is still loaded; restart the machine'
  ],
  [
    /couldn't communicate with the NVIDIA driver/i,
    'the NVIDIA driver is not loaded; restart the machine, and if that does not help, install the driver again (with Secure Boot, its module must be signed)'
  ],
  [/couldn't find libnvidia-ml/i, 'a part of the NVIDIA driver is missing (libnvidia-ml); install the driver again'],
  [
    /GPU access blocked by the operating system/i,
    'Windows does not let WSL use the GPU; update the NVIDIA driver in Windows, then run `wsl --update` there'
  ],
  [/Insufficient Permissions/i, 'the NVIDIA driver denies access to this user; start as root']
]

/** Undefined if nothing is wrong, and there just is no GPU. */
export function driverProblem({ code, text }: SmiOutput, attachedGpus: number): string | undefined {
  if (code === undefined)
    return 'no NVIDIA GPU is offered: nvidia-smi did not respond within a minute; look for Xid errors in `dmesg`, then restart the machine'
  if (/No devices were found/i.test(text)) {
    if (attachedGpus === 0) return undefined
    return `no NVIDIA GPU is offered: the driver sees ${attachedGpus} but cannot initialize any; look for NVRM errors in \`dmesg\`, then restart the machine`
  }
  const known = KNOWN.find(([words]) => words.test(text))?.[1]
  if (known !== undefined) return `no NVIDIA GPU is offered: ${known}`
  const said = text.trim().split('\n')[0] || `exit code ${code}`
  return `no NVIDIA GPU is offered: nvidia-smi fails (${said}); repair the driver until it lists the GPUs`
}
