/** Explains why `nvidia-smi` lists no GPU, and how to fix it. */
import type { SmiOutput } from '../privileged/gpu/smi.ts'

/** Known `nvidia-smi` error messages, each with an explanation and a fix. */
const KNOWN_ERRORS: ReadonlyArray<[words: RegExp, sentence: string]> = [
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

/** Returns undefined if nothing is wrong and the machine simply has no GPU. */
export function driverProblem({ code, text }: SmiOutput, attachedGpus: number): string | undefined {
  if (code === undefined)
    return 'no NVIDIA GPU is offered: nvidia-smi did not respond within a minute; look for Xid errors in `dmesg`, then restart the machine'
  if (/No devices were found/i.test(text)) {
    if (attachedGpus === 0) return undefined
    return `no NVIDIA GPU is offered: the driver sees ${attachedGpus} but cannot initialize any; look for NVRM errors in \`dmesg\`, then restart the machine`
  }
  const explanation = KNOWN_ERRORS.find(([pattern]) => pattern.test(text))?.[1]
  if (explanation !== undefined) return `no NVIDIA GPU is offered: ${explanation}`
  const firstLine = text.trim().split('\n')[0] || `exit code ${code}`
  return `no NVIDIA GPU is offered: nvidia-smi fails (${firstLine}); repair the driver until it lists the GPUs`
}
