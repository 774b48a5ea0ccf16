/**
 * The process sandbox's second seccomp filter. It passes system calls that Landlock does not cover to the broker
 * (`supervisor/broker.py`), which checks them in user space.
 */
import { ALLOW, ARG0, encode, errno, type Instruction, JEQ, JSET, LOAD, NR, RETURN } from '../sandbox/seccomp.ts'
import type { ProcessHost } from './host.ts'

/** A system call's number on x64, and on arm64 if it exists there. */
type SyscallNumbers = [x64: number, arm64?: number]
type Syscall = [handler: string, ...SyscallNumbers]

const METADATA_SYSCALLS: Syscall[] = [
  ['chmod', 90],
  ['fchmod', 91, 52],
  ['fchmodat', 268, 53],
  ['chown', 92],
  ['fchown', 93, 55],
  ['lchown', 94],
  ['fchownat', 260, 54],
  ['utimes', 132],
  ['utimes', 235],
  ['utimensat', 280, 88]
]
const MOVE_SYSCALLS: Syscall[] = [
  ['rename', 82],
  ['renameat', 264, 38],
  ['renameat2', 316, 276],
  ['link', 86],
  ['linkat', 265, 37]
]
const TRUNCATE: Syscall = ['truncate', 76, 45]
const KILL: Syscall = ['kill', 62, 129]
const CONNECT: Syscall = ['connect', 42, 203]
const IOCTL: Syscall = ['terminal', 16, 29]

/**
 * Setting and removing extended attributes, which include ACLs. Programs already cope with file systems that lack them.
 */
const XATTR: SyscallNumbers[] = [0, 1, 2, 9, 10, 11].map((offset) => [188 + offset, 5 + offset])
/** futimesat, fchmodat2, setxattrat, removexattrat and file_setattr. Programs fall back to the calls above. */
const DISABLED_VARIANTS: SyscallNumbers[] = [[261], [452, 452], [463, 463], [466, 466], [469, 469]]
const OPEN: SyscallNumbers = [2]
const OPENAT: SyscallNumbers = [257, 56]
const OPENAT2: SyscallNumbers = [437, 437]

/** The first Landlock ABI version that covers each group of calls. */
export const LANDLOCK_SINCE = { moves: 2, truncate: 3, signals: 6, sockets: 9 }

const NOTIFY = 0x7fc00000
const TIOCGPTPEER = 0x5441
const AND = 0x54
const O_WRONLY = 1
const O_RDWR = 2
const O_ACCMODE = 3
const O_TRUNC = 0o1000
const EACCES = 13
const ENOSYS = 38
const EOPNOTSUPP = 95

export interface Broker {
  filter: string
  /** Handler names, keyed by system call number. */
  calls: Record<number, string>
}

/**
 * Builds the broker's filter for this host. `landlock` is the host's Landlock ABI version, `uids` is set if jobs run
 * with their own uid, and `broker` lists what the broker can access in a job. The filter needs no architecture check,
 * because the first filter has one.
 */
export function brokerFor({ uids, landlock, broker }: ProcessHost): Broker | undefined {
  if (landlock === 0 || !broker.includes('listener')) return undefined
  const moves = landlock < LANDLOCK_SINCE.moves && broker.includes('memory') ? MOVE_SYSCALLS : []
  if (uids !== undefined) return moves.length === 0 ? undefined : buildBroker(moves, [])
  const mustGuardTruncate = landlock < LANDLOCK_SINCE.truncate
  const intercepted = [
    ...moves,
    ...(broker.includes('memory') ? [...METADATA_SYSCALLS, ...(mustGuardTruncate ? [TRUNCATE] : [])] : []),
    ...(landlock < LANDLOCK_SINCE.signals ? [KILL] : []),
    ...(landlock < LANDLOCK_SINCE.sockets && broker.includes('descriptors') ? [CONNECT] : [])
  ]
  const [, ...ioctl] = IOCTL
  return buildBroker(intercepted, [
    ...XATTR.flatMap((numbers) => onSyscall(numbers, returnAction(errno(EOPNOTSUPP)))),
    ...[...DISABLED_VARIANTS, ...(mustGuardTruncate ? [OPENAT2] : [])].flatMap((numbers) =>
      onSyscall(numbers, returnAction(errno(ENOSYS)))
    ),
    ...(mustGuardTruncate
      ? [...onSyscall(OPEN, ...onlyWritersTruncate(1)), ...onSyscall(OPENAT, ...onlyWritersTruncate(2))]
      : []),
    ...onSyscall(ioctl, loadArgument(1), [JEQ, 0, 1, TIOCGPTPEER], returnAction(NOTIFY))
  ])
}

function buildBroker(intercepted: Syscall[], extraRules: Instruction[]): Broker {
  const notifyRules = intercepted.flatMap(([, ...numbers]) => onSyscall(numbers, returnAction(NOTIFY)))
  const filter = encode([[LOAD, 0, 0, NR], ...notifyRules, ...extraRules, returnAction(ALLOW)])
  const calls = [...intercepted, IOCTL].map(([handler, ...numbers]) => [numberOf(numbers) ?? -1, handler] as const)
  return { filter: filter.toString('hex'), calls: Object.fromEntries(calls) }
}

/** Denies O_TRUNC without write access, because Linux also truncates a file that is opened read-only. */
function onlyWritersTruncate(flagsIndex: number): Instruction[] {
  return [
    loadArgument(flagsIndex),
    [JSET, 0, 4, O_TRUNC],
    [AND, 0, 0, O_ACCMODE],
    [JEQ, 2, 0, O_WRONLY],
    [JEQ, 1, 0, O_RDWR],
    returnAction(errno(EACCES)),
    returnAction(ALLOW)
  ]
}

function onSyscall(numbers: SyscallNumbers, ...body: Instruction[]): Instruction[] {
  const number = numberOf(numbers)
  return number === undefined ? [] : [[JEQ, 0, body.length, number], ...body]
}

function numberOf([x64, arm64]: SyscallNumbers): number | undefined {
  return process.arch === 'x64' ? x64 : arm64
}

function loadArgument(index: number): Instruction {
  return [LOAD, 0, 0, ARG0 + 8 * index]
}

function returnAction(action: number): Instruction {
  return [RETURN, 0, 0, action]
}
