/** Small Python programs for the jobs of tests. Most of them do not use Ray, so that they start faster. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Writes a file, prints `ready` and waits for SIGUSR1, so that tests decide when it ends. Exits with $CODE, by default
 * 0.
 */
export const WAITING = `
import os, signal, sys
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1})
open(os.path.join(os.environ['SWARM_OUTPUT'], 'made.txt'), 'w').write('made before the end')
print('ready', flush=True)
signal.sigwait({signal.SIGUSR1})
print('released', flush=True)
sys.exit(int(os.environ.get('CODE', '0')))
`

/** The same in a job whose Ray starts at once. */
export const WAITING_BESIDE_RAY = `# This mentions ray.${WAITING}`

/** Writes a file, prints two lines and exits with $CODE at once. */
export const FAILING = `
import os, sys
open(os.path.join(os.environ['SWARM_OUTPUT'], 'partial.txt'), 'w').write('as far as it came')
print('first line')
print('ValueError: the last line', flush=True)
sys.exit(int(os.environ['CODE']))
`

/** Writes files with odd names, links that lead out, and what cannot come back: a socket, a link to nothing, too much. */
export const LARGE_OUTPUT = `
import os, socket, urllib.request
urllib.request.urlopen(os.environ['SWARM_DATA_URL'])
out = os.environ['SWARM_OUTPUT']
open(os.path.join(out, 'small.txt'), 'w').write('small')
with open(os.path.join(out, 'model.bin'), 'wb') as file:
    for _ in range(100): file.write(b'x' * 2**20)
with open(os.path.join(out, 'sparse.bin'), 'wb') as file: file.truncate(200 * 2**20)
for name in (b'Mu\\xf1oz', b'Mu\\xe9oz'): open(os.path.join(os.fsencode(out), name), 'wb').write(name)
open('/tmp/ck.bin', 'w').write('weights')
os.symlink('/tmp/ck.bin', os.path.join(out, 'best'))
os.symlink('/tmp/gone', os.path.join(out, 'gone'))
socket.socket(socket.AF_UNIX).bind(os.path.join(out, 'sock'))
`

/** Saves as ordinary programs do, to its working directory, and leaves a data set and caches there. */
export const ORDINARY = `
import os
def write(path, content):
    os.makedirs(os.path.dirname(path) or '.', exist_ok=True)
    with open(path, 'wb') as file: file.write(content)
write('model.pt', b'weights')
write('out/checkpoint-1/trainer_state.json', b'{}')
write('out/__pycache__/x.pyc', b'x')
write('.cache/hub', b'x')
for part in range(10): write(f'data/part-{part}', b'x' * (10 * 2**20))
write('data/part-10.incomplete', b'x')
os.remove('notes.txt')
open('main.py', 'r+').close()
`

/** Prints which files it has open besides stdin, stdout and stderr, and what it reads from stdin. */
export const OPEN_FILES = `
import os, sys
has = {}
for fd in os.listdir('/proc/self/fd'):
    try: has[int(fd)] = os.readlink('/proc/self/fd/' + fd)
    except OSError: pass
print('open:', sorted({name for fd, name in has.items() if fd > 2 and name != '/dev/null'}))
print('input:', repr(sys.stdin.read()), flush=True)
`

/** Counts up, fifty lines a second, until SIGUSR1. */
export const COUNTING = `
import signal
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1})
count = 0
while signal.sigtimedwait({signal.SIGUSR1}, 0.02) is None:
    print('line', count, flush=True)
    count += 1
print('last', count, flush=True)
`

/** Starts one Ray actor on each node. Each writes a file into $SWARM_OUTPUT and prints a line. */
export const EACH_NODE = `
import os, ray
ray.init(log_to_driver=True)

@ray.remote(num_cpus=1, scheduling_strategy='SPREAD')
class Member:
    def __init__(self, rank): self.rank = rank
    def write(self):
        open(os.path.join(os.environ['SWARM_OUTPUT'], 'rank.txt'), 'w').write(str(self.rank))
        print('rank', self.rank, 'wrote', flush=True)
        return ray.get_runtime_context().get_node_id()

members = [Member.remote(rank) for rank in range(int(os.environ['NODES']))]
print('nodes', len(set(ray.get([member.write.remote() for member in members]))), flush=True)
`

/**
 * Prints again and again on how many nodes Ray runs its tasks, until SIGUSR1. Ray repeats the tasks of a lost node on
 * another one.
 */
export const COUNTING_NODES = `
import signal
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1})
import ray
ray.init(log_to_driver=False)
print('ready', flush=True)

@ray.remote(num_cpus=0.1, scheduling_strategy='SPREAD')
def where():
    return ray.get_runtime_context().get_node_id()

count = 0
while signal.sigtimedwait({signal.SIGUSR1}, 0.5) is None:
    count += 1
    print('round', count, 'on', len(set(ray.get([where.remote() for _ in range(4)]))), 'nodes', flush=True)
print('released', flush=True)
`

/**
 * Tries to open a TCP connection to each of $TARGETS (`address port`, separated by commas), prints the results and
 * waits for SIGUSR1.
 */
export const CONNECTING = `
import os, signal, socket
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGUSR1})
for target in os.environ['TARGETS'].split(','):
    address, port = target.split(' ')
    try:
        socket.create_connection((address, int(port)), timeout=2).close()
        print('OPEN', target, flush=True)
    except OSError as error:
        print('closed', target, error, flush=True)
print('knocked', flush=True)
signal.sigwait({signal.SIGUSR1})
`

/** Makes a working directory that has the program as `main.py`. */
export function programFolder(parent: string, name: string, text: string): string {
  const dir = join(parent, 'programs', name)
  mkdirSync(dir, { recursive: true })
  writeFileSync(join(dir, 'main.py'), text)
  return dir
}
