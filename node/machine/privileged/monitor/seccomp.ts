/**
 * A confined node's seccomp filter: the job filter, plus rules for the files that the node creates. On disk these
 * belong to root, so none may be setuid or setgid, or a FIFO that blocks root's commands. File capabilities need
 * CAP_SETFCAP, which the node lacks. Jobs and builds can still create FIFOs for the node, and files that are setuid to
 * a job's uid; chown clears that bit.
 */
import {
  ARG0,
  encode,
  errno,
  type Instruction,
  JEQ,
  JSET,
  LOAD,
  NR,
  RETURN,
  seccompProgram
} from '../sandbox/seccomp.ts'

const EPERM = 1
const ENOSYS = 38
const SETUID_OR_SETGID = 0o6000
/** O_CREAT and O_TMPFILE. Without them, the mode's register can hold anything. */
const CREATE_FLAGS = 0o100 | 0o20000000

interface Rule {
  /** The system call's number on each architecture. */
  x64: number
  arm64?: number
  /** Bit masks, keyed by argument index. The call fails if every listed argument has a bit of its mask set. */
  bits?: Record<number, number>
  error?: number
}

/** The rules, keyed by system call. mkdir needs none, because it ignores the setuid and setgid bits. */
const RULES: Record<string, Rule> = {
  chmod: { x64: 90, bits: { 1: SETUID_OR_SETGID } },
  fchmod: { x64: 91, arm64: 52, bits: { 1: SETUID_OR_SETGID } },
  fchmodat: { x64: 268, arm64: 53, bits: { 2: SETUID_OR_SETGID } },
  fchmodat2: { x64: 452, arm64: 452, bits: { 2: SETUID_OR_SETGID } },
  creat: { x64: 85, bits: { 1: SETUID_OR_SETGID } },
  open: { x64: 2, bits: { 1: CREATE_FLAGS, 2: SETUID_OR_SETGID } },
  openat: { x64: 257, arm64: 56, bits: { 2: CREATE_FLAGS, 3: SETUID_OR_SETGID } },
  // Its mode is in a structure, which a filter cannot read. Programs fall back to openat.
  openat2: { x64: 437, arm64: 437, error: ENOSYS },
  mknod: { x64: 133 },
  mknodat: { x64: 259, arm64: 33 }
}

/** The compiled filter. Undefined on an unsupported architecture. */
export function nodeFilter(machine: string = process.arch): Buffer | undefined {
  const jobFilter = seccompProgram(machine)
  if (jobFilter === undefined || (machine !== 'x64' && machine !== 'arm64')) return undefined
  // These rules only deny. Everything else falls through to the job filter, which also checks the architecture.
  return Buffer.concat([encode(Object.values(RULES).flatMap((rule) => deny(rule[machine], rule))), jobFilter])
}

function deny(nr: number | undefined, { bits = {}, error = EPERM }: Rule): Instruction[] {
  if (nr === undefined) return []
  const body: Instruction[] = [[RETURN, 0, 0, errno(error)]]
  for (const [index, mask] of Object.entries(bits))
    body.unshift([LOAD, 0, 0, ARG0 + 8 * Number(index)], [JSET, 0, body.length, mask])
  return [[LOAD, 0, 0, NR], [JEQ, 0, body.length, nr], ...body]
}
