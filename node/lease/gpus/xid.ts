/**
 * Errors that the NVIDIA driver writes to the kernel's log, such as
 * `NVRM: Xid (PCI:0000:3b:00): 79, pid=1234, name=python, GPU has fallen off the bus.`
 */

export interface Xid {
  code: number
  /** The GPU's PCI address, such as `0000:3b:00`. */
  pci: string
  /** What the driver says about it. */
  text: string
}

interface Fault {
  what: string
  /** Programs on the GPU hang or cannot go on, so there is nothing to wait for. */
  isFatal: boolean
}

/**
 * Errors of the hardware or of its firmware: those for which NVIDIA's Xid catalog says to reset the GPU or to restart
 * the machine, and errors of its memory. All others can come from the program that ran (13, 31, 43, 45, 68, 109), are
 * only told (63, 154), or concern links that a job may not use (74, 144-150).
 */
const HARDWARE: ReadonlyMap<number, Fault> = new Map([
  [46, { what: 'the GPU stopped processing', isFatal: true }],
  [48, { what: 'uncorrectable error in its memory', isFatal: false }],
  [62, { what: 'a microcontroller in the GPU halted', isFatal: true }],
  [64, { what: 'a faulty row of its memory cannot be replaced', isFatal: false }],
  [79, { what: 'the GPU has fallen off the bus', isFatal: true }],
  [94, { what: 'uncorrectable error in its memory', isFatal: false }],
  [95, { what: 'uncorrectable error in its memory', isFatal: true }],
  [110, { what: 'security fault in the GPU', isFatal: false }],
  [119, { what: 'the GPU’s firmware is not responding', isFatal: true }],
  [120, { what: 'the GPU’s firmware failed', isFatal: true }],
  [140, { what: 'uncorrectable error in its memory', isFatal: true }],
  [143, { what: 'the GPU cannot be initialized', isFatal: true }],
  [158, { what: 'the GPU is not responding', isFatal: true }]
])

/**
 * Reads a line of the kernel's log. Undefined if it is no Xid. Only the start of a line counts: further on, some of the
 * kernel's messages have the name of a program, which a job can choose.
 */
export function parseXid(line: string): Xid | undefined {
  const match = /^NVRM: Xid \((?:PCI:)?([0-9a-f]{4,8}:[0-9a-f]{2}:[0-9a-f]{2})[^)]*\): (\d+),?\s*(.*)/i.exec(line)
  if (match === null) return undefined
  const [, address = '', code, text = ''] = match
  return { code: Number(code), pci: pciKey(address), text: text.trim() }
}

/** The fault of the hardware that an Xid stands for. Undefined if a program can be the reason. */
export function faultOf({ code }: Xid): { reason: string; isFatal: boolean } | undefined {
  const fault = HARDWARE.get(code)
  return fault && { reason: `${fault.what} (Xid ${code})`, isFatal: fault.isFatal }
}

/** `00000000:3B:00.0` of nvidia-smi and `0000:3b:00.0` of the kernel are the same address. */
export function pciKey(address: string): string {
  const [domain = '', bus, device = ''] = address.toLowerCase().split(':')
  return `${domain.slice(-4)}:${bus}:${device.slice(0, 2)}`
}
