/** Runs the file system's members without a node, in namespaces of their own. It needs root and FUSE. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import test from 'ava'
import { execa } from 'execa'
import { hasPrivilege } from '../../machine/privileged/capabilities.ts'
import { fuseProblem } from '../../machine/privileged/mounts/attach.ts'

export const it = hasPrivilege() && (await fuseProblem()) === undefined ? test.serial : test.serial.skip
export const NEEDS = '[needs root, FUSE]'
export const SEED = Number(process.env['SEED'] ?? 1)

const PACKAGE = fileURLToPath(new URL('..', import.meta.url))
const TIMEOUT_MS = 240_000

/**
 * Defines `Member`, whose `path` is its view and whose `disk` is what lies beneath. `start(count)` returns members
 * whose disks begin as copies of the directory `upload`. The first is the lead.
 */
const PRELUDE = `
import ctypes, errno, fcntl, json, mmap, os, random, shutil, signal, socket, sqlite3, stat, subprocess, sys, threading, time
from pathlib import Path
subprocess.run('ip link set lo up && mkdir upload project', shell=True, check=True)
PROJECT, PACKAGE = os.path.abspath('project'), ${JSON.stringify(PACKAGE)}
sys.dont_write_bytecode = True

class Member:
    def __init__(self, number, count, is_overlay=False, **settings):
        self.address, self.path, self.disk = f'127.0.0.{number + 1}', Path(f'view-{number}').absolute(), Path(f'disk-{number}').absolute()
        if is_overlay:
            layers = 'lowerdir=upload,upperdir=upper,workdir=work,redirect_dir=nofollow'
            subprocess.run(f'mkdir upper work {self.disk} && mount -t overlay -o {layers} none {self.disk}', shell=True, check=True)
        else:
            # Another file system has another order of listing, and other inode numbers.
            if number == 1: subprocess.run(f'mkdir {self.disk} && mount -t tmpfs -o mode=755 none {self.disk}', shell=True, check=True)
            shutil.copytree('upload', self.disk, symlinks=True, dirs_exist_ok=True)
        self.path.mkdir()
        script = 'mount --bind "$0" "$1" && exec "$2" -B -I -S "$3"'
        argv = ['unshare', '--mount', 'sh', '-c', script, self.disk, PROJECT, sys.executable, f'{PACKAGE}/_swarm_shared/main.py']
        self.process = subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
        self.tell(json.dumps({
            'folders': [PROJECT], 'private': [PROJECT + '/.cache'], 'own': self.address, 'lead': '127.0.0.1',
            'members': [f'127.0.0.{each + 1}' for each in range(count)], 'port': 20083, 'secret': 'secret',
            'fuse_socket': f'socket-{number}', 'keeps_on_lead': False, 'may_grow': False, 'is_added': False, **settings}))
        self.expect('listening')
        device = os.open('/dev/fuse', os.O_RDWR)
        options = f'fd={device},rootmode=40000,user_id=0,group_id=0'.encode()
        assert ctypes.CDLL(None).mount(b'swarm', bytes(self.path), b'fuse.swarm-shared', 0, options) == 0
        with socket.socket(socket.AF_UNIX) as sender:
            sender.connect(f'socket-{number}')
            socket.send_fds(sender, [b'0'], [device])
        os.close(device)
        self.expect('ready')

    def __truediv__(self, name): return self.path / name
    def tell(self, line): self.process.stdin.write(line + '\\n')
    def expect(self, event):
        said = json.loads(self.process.stdout.readline())
        assert said['event'] == event, said
        return said['detail']

def start(count, **settings): return [Member(number, count, **settings) for number in range(count)]

def together(work, members):
    """Runs work(member, number) in a process for each member."""
    children = []
    for number, member in enumerate(members):
        children.append(os.fork())
        if children[-1] == 0:
            try: work(member, number)
            except BaseException:
                sys.excepthook(*sys.exc_info())
                os._exit(1)
            os._exit(0)
    assert [os.waitpid(child, 0)[1] for child in children] == [0] * len(members)

def error_of(call, *args):
    try: call(*args)
    except OSError as error: return errno.errorcode[error.errno]
`

/** Resolves with the JSON values that the script prints, one on each line. */
export async function withMembers(script: string): Promise<unknown[]> {
  const cwd = await mkdtemp(join(tmpdir(), 'swarm-shared-'))
  try {
    const namespaces = ['--mount', '--net', '--pid', '--fork', '--mount-proc', '--kill-child']
    // The first process of a namespace waits for all others at its end, so it must not be one that holds a mount.
    const argv = [...namespaces, 'sh', '-c', 'python3 -c "$0"; exit', PRELUDE + script]
    const { stdout } = await execa('unshare', argv, { cwd, timeout: TIMEOUT_MS, killSignal: 'SIGKILL', lines: true })
    return stdout.map((line) => JSON.parse(line))
  } finally {
    await rm(cwd, { recursive: true, force: true })
  }
}
