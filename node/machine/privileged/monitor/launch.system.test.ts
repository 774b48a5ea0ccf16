import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { text } from 'node:stream/consumers'
import test, { type ExecutionContext } from 'ava'
import { tool } from '../host/command.ts'
import { identifyProcess } from '../host/process-table.ts'
import { FIRST_UID } from '../names.ts'
import { launch } from './launch.ts'
import { confinementProblem } from './support.ts'
import { killLeftovers, nodeUidOf } from './user.ts'
import { viewOf } from './view.ts'

const problem = await confinementProblem(tmpdir())
const confinable = problem === undefined ? test.serial : test.skip
const NEEDS = '[needs root, ID-mapped mounts]'

/** Runs each statement, and prints `ok` or its error. */
const PROGRAM = `
import ctypes, errno, os, struct, subprocess, sys
libc = ctypes.CDLL(None, use_errno=True)
def check(result):
    if result < 0: raise OSError(ctypes.get_errno(), "")
os.chdir(sys.argv[1])
for statement in sys.argv[2:]:
    try: exec(statement); print("ok")
    except OSError as error: print(errno.errorcode[error.errno])
`

/** Confines a Python in a directory of fixtures, whose data directory is given through a link. */
async function expectInside(t: ExecutionContext, expected: Record<string, string>) {
  const dir = fs.mkdtempSync(join(tmpdir(), 'swarm-launch-'))
  t.teardown(() => fs.rmSync(dir, { recursive: true }))
  const at = (path: string): string => join(dir, path)
  for (const path of [
    'home',
    'home/data/host',
    'home/data/pythons',
    'home/data/pythons/layers',
    'home/data/job',
    'code',
    'etc',
    'etc/private'
  ]) {
    fs.mkdirSync(at(path), { recursive: true, mode: path === 'etc' ? 0o755 : 0o700 })
    fs.writeFileSync(at(`${path}/file`), 'canary', { mode: 0o600 })
  }
  fs.writeFileSync(at('etc/private/given'), '', { mode: 0o600 })
  for (const [path, owner] of [
    ['code', 4321],
    ['home/data/job', FIRST_UID]
  ] as const)
    for (const each of [path, `${path}/file`]) fs.chownSync(at(each), owner, owner)
  fs.symlinkSync('home/data', at('data'))
  const uid = nodeUidOf(at('data'))
  t.teardown(async () => await killLeftovers(uid))
  const { child, confined, run } = launch({
    uid,
    view: viewOf({
      writable: [at('data'), at('data/pythons/layers')],
      readOnly: [at('code'), at('data/pythons'), at('etc/private/given')],
      public: [at('etc')],
      closed: [at('data/host')],
      homes: [at('home')]
    }),
    argv: [tool('python3'), '-I', '-c', PROGRAM, dir, ...Object.keys(expected)],
    env: {},
    socket: at('api.sock'),
    handover: { monitorPid: process.pid, dataDir: at('data'), ownersTmp: '', environments: '', start: '' }
  })
  await confined
  run()
  const [stdout, stderr] = await Promise.all([text(child.stdout as Readable), text(child.stderr as Readable)])
  t.is(stderr, '')
  const results = stdout.split('\n')
  t.deepEqual(
    Object.fromEntries(Object.keys(expected).map((statement, index) => [statement, results[index]])),
    expected
  )
  return { at, uid }
}

confinable(`${NEEDS} a node writes only its own directories, and its files belong to root`, async (t) => {
  const { at } = await expectInside(t, {
    'open("data/new", "w")': 'ok',
    'open("data/pythons/layers/new", "w")': 'ok',
    'os.chown("data/job/file", 0, 0)': 'ok',
    'open("code/file"); open("etc/private/given")': 'ok',
    'open("home/file")': 'ENOENT',
    'open("etc/file")': 'EACCES',
    'open("etc/private/file")': 'ENOENT',
    'open("data/host/file")': 'EACCES',
    'os.chmod("data/host", 0o700)': 'EPERM',
    'os.rename("data/host", "data/moved")': 'EBUSY',
    'os.rename("data/pythons", "data/moved")': 'EBUSY',
    'os.link("data/pythons/file", "data/link")': 'EXDEV',
    'open("data/pythons/file", "w")': 'EROFS',
    'open("code/file", "w")': 'EROFS',
    'os.mkdir("results")': 'EACCES'
  })
  for (const path of ['data/new', 'data/job/file']) t.like(fs.statSync(at(path)), { uid: 0, gid: 0 })
  t.is(fs.statSync(at('api.sock')).mode & 0o777, 0o600)
})

confinable(`${NEEDS} a node makes no file that gives privileges, and does not reach its monitor`, async (t) => {
  await expectInside(t, {
    'open("data/f", "w"); os.chmod("data/f", 0o755)': 'ok',
    'os.chmod("data/f", 0o4755)': 'EPERM',
    'os.fchmod(os.open("data/f", 0), 0o2755)': 'EPERM',
    'os.chmod("f", 0o4755, dir_fd=os.open("data", 0))': 'EPERM',
    'check(libc.syscall(452, -100, b"data/f", 0o4755, 0))': 'EPERM',
    'check(libc.creat(b"data/g", 0o4755))': 'EPERM',
    'os.open("data/g", os.O_CREAT, 0o4755)': 'EPERM',
    'os.open("data", os.O_TMPFILE | os.O_RDWR, 0o4755)': 'EPERM',
    'check(libc.syscall(437, -100, b"data/f", bytes(24), 24))': 'ENOSYS',
    'os.mkfifo("data/g")': 'EPERM',
    'os.setxattr("data/f", "security.capability", struct.pack("5I", 0x2000001, 128, 0, 0, 0))': 'EPERM',
    'check(libc.unshare(0x10000000))': 'EPERM',
    [`os.setuid(${FIRST_UID})`]: 'EPERM',
    'os.kill(os.getppid(), 0)': 'EPERM',
    'os.readlink(f"/proc/{os.getppid()}/root")': 'EACCES',
    'assert "NoNewPrivs:\\t1" in open("/proc/self/status").read() and os.getsid(0) == os.getpid()': 'ok'
  })
})

confinable(`${NEEDS} another node cannot signal a node's daemon, and the cleanup ends only its own`, async (t) => {
  const daemon = 'subprocess.Popen(["/bin/sleep", "600"], start_new_session=True, stdout=-3, stderr=-3)'
  const first = await expectInside(t, { [`open("data/pid", "w").write(str(${daemon}.pid))`]: 'ok' })
  const pid = Number(fs.readFileSync(first.at('data/pid'), 'utf8'))
  const second = await expectInside(t, {
    [`os.kill(${pid}, 0)`]: 'EPERM',
    [`open("${first.at('data/pid')}")`]: 'ENOENT'
  })
  await killLeftovers(second.uid)
  t.truthy(identifyProcess(pid))
  await killLeftovers(first.uid)
  t.is(identifyProcess(pid), undefined)
})
