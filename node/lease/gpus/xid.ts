/**
 * Errors that the NVIDIA driver writes to the kernel's log, such as
 * `NVRM: Xid (PCI:0000:3b:00): 79, pid=1234, name=python, GPU has fallen off the bus.`
 */

export interface Xid {
  code: number
  /** The GPU's PCI address, such as `0000:3b:00`. */
  pci: string
  /** The driver's message. */
  text: string
}

interface Fault {
  what: string
  /** Programs on the GPU hang or cannot continue, so waiting for them is pointless. */
  isFatal: boolean
}

/**
 * Hardware and firmware errors: memory errors, and those for which NVIDIA's Xid catalog recommends a GPU reset or a
 * reboot. Other codes can be caused by the running program (13, 31, 43, 45, 68, 109), are informational (63, 154), or
 * concern NVLinks that a job might not use (74, 144-150).
 */
const HARDWARE_FAULTS: ReadonlyMap<number, Fault> = new Map([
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
 * Parses a kernel log line, or returns undefined if it is not an Xid. Matches only at the start of the line, because
 * some kernel messages contain a process name, which a job could use to forge an Xid.
 */
export function parseXid(line: string): Xid | undefined {
  const match = /^NVRM: Xid \((?:PCI:)?([0-9a-f]{4,8}:[0-9a-f]{2}:[0-9a-f]{2})[^)]*\): (\d+),?\s*(.*)/i.exec(line)
  if (match === null) return undefined
  const [, address = '', code, text = ''] = match
  return { code: Number(code), pci: pciKey(address), text: text.trim() }
}

/** Returns the hardware fault that an Xid indicates, or undefined if a program may have caused it. */
export function faultOf({ code }: Xid): { reason: string; isFatal: boolean } | undefined {
  const fault = HARDWARE_FAULTS.get(code)
  return fault && { reason: `${fault.what} (Xid ${code})`, isFatal: fault.isFatal }
}

/** Normalizes a PCI address, so that nvidia-smi's `00000000:3B:00.0` matches the kernel's `0000:3b:00.0`. */
export function pciKey(address: string): string {
  const [domain = '', bus, device = ''] = address.toLowerCase().split(':')
  return `${domain.slice(-4)}:${bus}:${device.slice(0, 2)}`
}
