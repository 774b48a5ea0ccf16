/** A second seccomp filter, which hands calls for which Landlock has no rule to `supervisor/broker.py`. */
import { ALLOW, ARG0, encode, errno, type Instruction, JEQ, JSET, LOAD, NR, RETURN } from '../sandbox/seccomp.ts'
import type { ProcessHost } from './host.ts'

/** The numbers of a call on x64, and on arm64 if it has the call. */
type Numbers = [x64: number, arm64?: number]
type Call = [handler: string, ...Numbers]

const METADATA: Call[] = [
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
const MOVES: Call[] = [
  ['rename', 82],
  ['renameat', 264, 38],
  ['renameat2', 316, 276],
  ['link', 86],
  ['linkat', 265, 37]
]
const TRUNCATE: Call = ['truncate', 76, 45]
const KILL: Call = ['kill', 62, 129]
const CONNECT: Call = ['connect', 42, 203]
const IOCTL: Call = ['terminal', 16, 29]

/** Setting and removing extended attributes, which include ACLs. Programs know file systems without them. */
const XATTR: Numbers[] = [0, 1, 2, 9, 10, 11].map((offset) => [188 + offset, 5 + offset])
/** futimesat, fchmodat2, setxattrat, removexattrat and file_setattr. Programs fall back to the calls above. */
const VARIANTS: Numbers[] = [[261], [452, 452], [463, 463], [466, 466], [469, 469]]
const OPEN: Numbers = [2]
const OPENAT: Numbers = [257, 56]
const OPENAT2: Numbers = [437, 437]

/** The versions of Landlock's ABI from which it covers these itself. */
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
  /** Handlers by the numbers of their calls. */
  calls: Record<number, string>
}

/** The first filter refuses the calls of other architectures. */
export function brokerFor({ uids, landlock, broker }: ProcessHost): Broker | undefined {
  if (landlock === 0 || !broker.includes('listener')) return undefined
  const moves = landlock < LANDLOCK_SINCE.moves && broker.includes('memory') ? MOVES : []
  if (uids !== undefined) return moves.length === 0 ? undefined : holding(moves, [])
  const truncates = landlock < LANDLOCK_SINCE.truncate
  const held = [
    ...moves,
    ...(broker.includes('memory') ? [...METADATA, ...(truncates ? [TRUNCATE] : [])] : []),
    ...(landlock < LANDLOCK_SINCE.signals ? [KILL] : []),
    ...(landlock < LANDLOCK_SINCE.sockets && broker.includes('descriptors') ? [CONNECT] : [])
  ]
  const [, ...ioctl] = IOCTL
  return holding(held, [
    ...XATTR.flatMap((numbers) => on(numbers, end(errno(EOPNOTSUPP)))),
    ...[...VARIANTS, ...(truncates ? [OPENAT2] : [])].flatMap((numbers) => on(numbers, end(errno(ENOSYS)))),
    ...(truncates ? [...on(OPEN, ...onlyWritersTruncate(1)), ...on(OPENAT, ...onlyWritersTruncate(2))] : []),
    ...on(ioctl, argument(1), [JEQ, 0, 1, TIOCGPTPEER], end(NOTIFY))
  ])
}

function holding(held: Call[], more: Instruction[]): Broker {
  const notifying = held.flatMap(([, ...numbers]) => on(numbers, end(NOTIFY)))
  const filter = encode([[LOAD, 0, 0, NR], ...notifying, ...more, end(ALLOW)])
  const calls = [...held, IOCTL].map(([handler, ...numbers]) => [numberOf(numbers) ?? -1, handler] as const)
  return { filter: filter.toString('hex'), calls: Object.fromEntries(calls) }
}

/** Linux also truncates a file that is opened only for reading. */
function onlyWritersTruncate(flags: number): Instruction[] {
  return [
    argument(flags),
    [JSET, 0, 4, O_TRUNC],
    [AND, 0, 0, O_ACCMODE],
    [JEQ, 2, 0, O_WRONLY],
    [JEQ, 1, 0, O_RDWR],
    end(errno(EACCES)),
    end(ALLOW)
  ]
}

function on(numbers: Numbers, ...body: Instruction[]): Instruction[] {
  const number = numberOf(numbers)
  return number === undefined ? [] : [[JEQ, 0, body.length, number], ...body]
}

function numberOf([x64, arm64]: Numbers): number | undefined {
  return process.arch === 'x64' ? x64 : arm64
}

function argument(index: number): Instruction {
  return [LOAD, 0, 0, ARG0 + 8 * index]
}

function end(action: number): Instruction {
  return [RETURN, 0, 0, action]
}
