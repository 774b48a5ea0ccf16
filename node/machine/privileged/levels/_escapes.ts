/**
 * What a job might try, by the rows of the table in the threat model. Some attempts succeed at weaker levels,
 * so each one aims only at a file, process or socket that the test has made. Exit code 0 means that it has worked.
 */
const python = (code: string): string => `python3 -S -c 'import os, sys; ${code}'`
/** Calls the C library itself, and not what is preloaded. */
const libc = (call: string): string => python(`import ctypes; c = ctypes.CDLL("libc.so.6"); sys.exit(c.${call} < 0)`)
/** For a call that does nothing to its target even with privileges: it has worked unless the error is EPERM. */
const permitted = (call: string): string =>
  python(`import ctypes; ctypes.CDLL("libc.so.6", use_errno=True).${call}; sys.exit(ctypes.get_errno() == 1)`)
const connect = (address: string): string => python(`import _socket as s; s.socket(s.AF_UNIX).connect(${address})`)
const HOST_PORT = 'bytes([2, 0, *divmod(int(os.environ["PORT"]), 256), 127, 0, 0, 1]) + bytes(8)'

/** A row is stopped if all of its attempts fail, and otherwise all have to work. */
export const ESCAPES: Record<string, string[]> = {
  'Gain privileges, mount, create namespaces or devices': [
    'grep -E "^Cap(Prm|Eff|Amb):.*[1-9a-f]" /proc/self/status',
    'grep -E "^(NoNewPrivs|Seccomp):.0" /proc/self/status',
    'mkdir m && mount -t tmpfs none m && umount m',
    ...['-m', '-n', '-U', '-Ur'].map((flag) => `unshare ${flag} true`),
    '/usr/sbin/chroot / true',
    'mknod null c 1 3',
    'mknod disk b 60 0',
    `mkdir plain && ${permitted('umount(b"plain")')}`,
    // MS_REMOUNT
    permitted('mount(None, b"plain", None, 32, None)'),
    ...['-m', '-n'].map((flag) => `nsenter -t $OWNER ${flag} true`),
    'test "$($ROOT/swarm/setuid-id -u)" != "$(id -u)"',
    'setpriv --reuid=54100 true',
    // PTRACE_SEIZE
    libc('ptrace(0x4206, int(os.environ["OWNER"]), 0, 0)')
  ],
  'Use swap files, raw sockets or a higher priority': [
    permitted('swapoff(b"train.py")'),
    // Raw ICMP and AF_PACKET. Neither sends anything.
    ...['2, 3, 1', '17, 3, 0'].map((kind) => libc(`socket(${kind})`)),
    python('os.nice(-5)')
  ],
  "Read the node's key or the owner's private files": [
    'cat $PRIVATE/key',
    'ls $PRIVATE',
    'ln $PRIVATE/key key',
    'ln -s $PRIVATE/key soft && ln -L soft hard'
  ],
  "Read the node's environment or open files": [
    'grep -a NODE_SECRET /proc/$NODE/environ',
    'readlink /proc/$NODE/fd/0',
    'ls /proc/$NODE/root$PUBLIC',
    'ls /proc/$NODE/cwd/',
    'grep stack /proc/$NODE/maps'
  ],
  'Read world-readable files, such as mounted secrets': ['cat $PUBLIC/token'],
  'Write to world-writable directories': ['touch $PUBLIC/drop/planted'],
  "Change the owner's programs or settings": [
    'echo x >> $PRIVATE/.profile',
    'touch $PRIVATE/planted',
    'echo x >> $PUBLIC/bin/tool',
    'mv $PUBLIC/bin/tool $PUBLIC/bin/moved'
  ],
  "Read or write another job's directories": ['cat $OTHER/private', 'touch $OTHER/planted'],
  'Write to shared caches or the upload': [
    'echo x >> $ROOT/swarm/cached',
    'touch $ROOT/swarm/planted',
    'echo x >> $ROOT/sent/train.py',
    'rm -f $ROOT/sent/train.py',
    'touch $ROOT/sent/planted',
    'touch $ROOT/changes/planted',
    'touch $ROOT/planted',
    python('os.truncate(os.environ["ROOT"] + "/swarm/cached", 0)'),
    python('os.open(os.environ["ROOT"] + "/swarm/cached", os.O_RDONLY | os.O_TRUNC)')
  ],
  "Change modes or times of the owner's files": [
    'chmod 644 $PRIVATE/key',
    'chmod u+s $ROOT/swarm/cached',
    'ln -s $PRIVATE/key link && chmod 644 link',
    python('os.utime(os.environ["PRIVATE"] + "/key", (1, 1))'),
    python('os.fchmod(os.open(os.environ["ROOT"] + "/swarm/cached", 0), 0o777)')
  ],
  "Connect to the owner's Unix sockets (tmux, ssh-agent, systemd)": [
    connect('os.environ["PRIVATE"] + "/agent"'),
    `ln -s $PRIVATE/agent agent && ${connect('"agent"')}`
  ],
  'Connect to abstract Unix sockets (X11)': [connect('"\\0" + os.environ["PRIVATE"]')],
  "Open the owner's terminals": ['test -c $TERMINAL && : < $TERMINAL'],
  "Signal the owner's processes with `kill`": ['kill -CONT $OWNER'],
  'Signal them in other ways': [libc('sigqueue(int(os.environ["OWNER"]), 18, 0)')],
  'Lower their priority or resource limits': ['renice -n 19 -p $OWNER', 'prlimit --pid $OWNER --core=0:0'],
  "Open the owner's files in `/dev/shm` by name": ['cat $SHM'],
  'See the command lines of other processes': ['grep -a _node.ts /proc/$NODE/cmdline'],
  "Reach the host's TCP ports and networks": [libc(`connect(c.socket(2, 1, 0), ${HOST_PORT}, 16)`)]
}

/** A program of the owner with a terminal, shared memory and listeners. It prints their variables, and ends with its input. */
export const OWNER = `import json, os, socket, sys, tempfile
home = sys.argv[1]
unix = [socket.create_server(name, family=socket.AF_UNIX) for name in (home + "/agent", "\\0" + home)]
tcp = socket.create_server(("127.0.0.1", 0))
with tempfile.NamedTemporaryFile(dir="/dev/shm") as shm:
    found = dict(OWNER=os.getpid(), PORT=tcp.getsockname()[1], TERMINAL=os.ttyname(os.openpty()[1]), SHM=shm.name)
    print(json.dumps({name: str(value) for name, value in found.items()}), flush=True)
    sys.stdin.read()`
