/**
 * A system call filter for bwrap's `--seccomp`, as a classic BPF program. It denies calls that no job needs and that
 * have been used in sandbox escapes. All others are allowed, since Ray, Python and CUDA use most of them.
 */

type Architecture = 'x64' | 'arm64'

/** AUDIT_ARCH_* of linux/audit.h. */
const AUDIT_ARCH: Record<Architecture, number> = { x64: 0xc000003e, arm64: 0xc00000b7 }

/**
 * Calls that fail with EPERM, as most of them do anyway for a process without privileges. The numbers are from the
 * kernel's asm/unistd.h. A call has no number on an architecture that lacks it.
 */
const DENIED: Record<string, Partial<Record<Architecture, number>>> = {
  // Mounts and other namespaces
  mount: { x64: 165, arm64: 40 },
  umount2: { x64: 166, arm64: 39 },
  pivot_root: { x64: 155, arm64: 41 },
  chroot: { x64: 161, arm64: 51 },
  setns: { x64: 308, arm64: 268 },
  unshare: { x64: 272, arm64: 97 },
  open_tree: { x64: 428, arm64: 428 },
  move_mount: { x64: 429, arm64: 429 },
  fsopen: { x64: 430, arm64: 430 },
  fsconfig: { x64: 431, arm64: 431 },
  fsmount: { x64: 432, arm64: 432 },
  fspick: { x64: 433, arm64: 433 },
  mount_setattr: { x64: 442, arm64: 442 },
  // Kernel keys
  keyctl: { x64: 250, arm64: 219 },
  add_key: { x64: 248, arm64: 217 },
  request_key: { x64: 249, arm64: 218 },
  // Interfaces with a history of kernel exploits
  bpf: { x64: 321, arm64: 280 },
  perf_event_open: { x64: 298, arm64: 241 },
  userfaultfd: { x64: 323, arm64: 282 },
  io_uring_setup: { x64: 425, arm64: 425 },
  io_uring_enter: { x64: 426, arm64: 426 },
  io_uring_register: { x64: 427, arm64: 427 },
  // Other processes, and files outside the mounts
  ptrace: { x64: 101, arm64: 117 },
  open_by_handle_at: { x64: 304, arm64: 265 },
  fanotify_init: { x64: 300, arm64: 262 },
  // The kernel's log and code
  syslog: { x64: 103, arm64: 116 },
  init_module: { x64: 175, arm64: 105 },
  finit_module: { x64: 313, arm64: 273 },
  delete_module: { x64: 176, arm64: 106 },
  kexec_load: { x64: 246, arm64: 104 },
  kexec_file_load: { x64: 320, arm64: 294 },
  // Clocks
  settimeofday: { x64: 164, arm64: 170 },
  clock_settime: { x64: 227, arm64: 112 },
  clock_adjtime: { x64: 305, arm64: 266 },
  adjtimex: { x64: 159, arm64: 171 },
  // Administration of the host
  swapon: { x64: 167, arm64: 224 },
  swapoff: { x64: 168, arm64: 225 },
  quotactl: { x64: 179, arm64: 60 },
  quotactl_fd: { x64: 443, arm64: 443 },
  acct: { x64: 163, arm64: 89 },
  reboot: { x64: 169, arm64: 142 },
  // Hardware access and obsolete calls
  iopl: { x64: 172 },
  ioperm: { x64: 173 },
  modify_ldt: { x64: 154 },
  vhangup: { x64: 153, arm64: 58 },
  lookup_dcookie: { x64: 212, arm64: 18 }
}

/** Calls with a rule of their own in `instructions`. */
const RESTRICTED = {
  clone: { x64: 56, arm64: 220 },
  clone3: { x64: 435, arm64: 435 },
  socket: { x64: 41, arm64: 198 },
  ioctl: { x64: 16, arm64: 29 }
} as const

/** First number of the x32 ABI on x64, through which the numbers above could be bypassed. */
const X32_SYSCALL_BIT = 0x40000000

const EPERM = 1
/** On ENOSYS glibc falls back from clone3 to clone. */
const ENOSYS = 38
const EAFNOSUPPORT = 97

/**
 * CLONE_NEWNS | NEWCGROUP | NEWUTS | NEWIPC | NEWUSER | NEWPID | NEWNET. Most exploits begin with a nested user
 * namespace.
 */
const CLONE_NAMESPACES = 0x7e020000

/**
 * Allowed address families: AF_UNIX, AF_INET, AF_INET6, AF_NETLINK. A network namespace does not confine some of the
 * others, AF_VSOCK above all.
 */
const ALLOWED_FAMILIES = [1, 2, 10, 16]

/** TIOCSTI and TIOCLINUX, which type into a terminal. */
const TERMINAL_IOCTLS = [0x5412, 0x541c]

/** Offsets of the call's number, architecture and first two arguments in struct seccomp_data. */
export const NR = 0
const ARCH = 4
export const ARG0 = 16
const ARG1 = 24

/** Opcodes of classic BPF: load word, jump if equal, jump if greater or equal, jump if any bit, return. */
export const LOAD = 0x20
export const JEQ = 0x15
const JGE = 0x35
export const JSET = 0x45
export const RETURN = 0x06

export const ALLOW = 0x7fff0000
export const errno = (value: number): number => 0x00050000 | value

export type Instruction = [code: number, jumpTrue: number, jumpFalse: number, k: number]

/** The filter for an architecture. Undefined for one without a table, where bwrap runs without a filter. */
export function seccompProgram(arch: string = process.arch): Buffer | undefined {
  return arch === 'x64' || arch === 'arm64' ? encode(instructions(arch)) : undefined
}

function instructions(arch: Architecture): Instruction[] {
  const denied = Object.values(DENIED).flatMap((numbers) => numbers[arch] ?? [])
  return [
    [LOAD, 0, 0, ARCH],
    [JEQ, 1, 0, AUDIT_ARCH[arch]],
    [RETURN, 0, 0, errno(ENOSYS)],
    [LOAD, 0, 0, NR],
    ...(arch === 'x64' ? failIf(JGE, X32_SYSCALL_BIT, ENOSYS) : []),
    ...denied.flatMap((nr) => failIf(JEQ, nr, EPERM)),
    ...failIf(JEQ, RESTRICTED.clone3[arch], ENOSYS),
    [JEQ, 0, 4, RESTRICTED.clone[arch]],
    [LOAD, 0, 0, ARG0],
    [JSET, 0, 1, CLONE_NAMESPACES],
    [RETURN, 0, 0, errno(EPERM)],
    [RETURN, 0, 0, ALLOW],
    [JEQ, 0, ALLOWED_FAMILIES.length + 3, RESTRICTED.socket[arch]],
    [LOAD, 0, 0, ARG0],
    ...ALLOWED_FAMILIES.map((family, index): Instruction => [JEQ, ALLOWED_FAMILIES.length - index, 0, family]),
    [RETURN, 0, 0, errno(EAFNOSUPPORT)],
    [RETURN, 0, 0, ALLOW],
    [JEQ, 0, 1 + 2 * TERMINAL_IOCTLS.length, RESTRICTED.ioctl[arch]],
    [LOAD, 0, 0, ARG1],
    ...TERMINAL_IOCTLS.flatMap((request) => failIf(JEQ, request, EPERM)),
    [RETURN, 0, 0, ALLOW]
  ]
}

/** Two instructions that fail the call with an errno if the comparison holds, and otherwise fall through. */
function failIf(comparison: number, k: number, error: number): Instruction[] {
  return [
    [comparison, 0, 1, k],
    [RETURN, 0, 0, errno(error)]
  ]
}

export function encode(program: Instruction[]): Buffer {
  const bytes = Buffer.alloc(program.length * 8)
  for (const [index, [code, jumpTrue, jumpFalse, k]] of program.entries()) {
    bytes.writeUInt16LE(code, index * 8)
    bytes.writeUInt8(jumpTrue, index * 8 + 2)
    bytes.writeUInt8(jumpFalse, index * 8 + 3)
    bytes.writeUInt32LE(k >>> 0, index * 8 + 4)
  }
  return bytes
}
