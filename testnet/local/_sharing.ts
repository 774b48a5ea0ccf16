/** Programs for the tests of shared directories, with `--per-node` on two providers. */
import { sharingProblem } from '../../node/machine/privileged/mounts/fuse.ts'

export const CAN_SHARE = (await sharingProblem()) === undefined

/** Defines `rank`, `read`, `write` and `barrier`. The barrier uses no file. */
export const RANKS = `
import glob, os, signal, socket, time
rank, address = int(os.environ['NODE_RANK']), (os.environ['MASTER_ADDR'].encode(), int(os.environ['MASTER_PORT']))
def read(path):
    with open(path) as file: return file.read()
def write(path, text):
    with open(path, 'w') as file: file.write(text)
def barrier():
    other.sendall(b'.')
    if other.recv(1) != b'.': raise ConnectionError
if rank == 0:
    other = socket.create_server(address).accept()[0]
    barrier()
for _ in range(1200 * rank):
    try:
        other = socket.create_connection(address)
        barrier()
        break
    except OSError: time.sleep(0.1)
`

/** Each rank prints `consistent`, and leaves `out/RANK.txt` with `done` in it. */
export const CONSISTENCY = `${RANKS}
os.makedirs('out', exist_ok=True)
mine, theirs = f'out/{rank}.txt', f'out/{1 - rank}.txt'
assert not os.path.exists(theirs)
for text in ('a', 'b', 'long' * 500_000, '', 'done'):
    barrier()
    write(mine, text)
    barrier()
    assert (read(theirs), os.path.getsize(theirs)) == (text, len(text))
    assert sorted(glob.glob('out/?.txt')) == ['out/0.txt', 'out/1.txt']
os.makedirs('out/links', exist_ok=True)
os.symlink(f'../{rank}.txt', f'out/links/new-{rank}')
os.replace(f'out/links/new-{rank}', f'out/links/{rank}')
barrier()
assert read(f'out/links/{1 - rank}') == 'done' and os.stat(theirs).st_uid == os.getuid()
print('consistent', flush=True)
`
