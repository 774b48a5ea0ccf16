import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test from 'ava'
import { execa } from 'execa'

async function python(program: string, ...args: string[]): Promise<string[]> {
  const env = { PYTHONPATH: dirname(import.meta.dirname) }
  return (await execa('python3', ['-SBc', program, ...args], { env, lines: true })).stdout
}

const onLinux = process.platform === 'linux' ? test : test.skip

onLinux('[needs Linux] all ways of listing a directory give one order on different file systems', async (t) => {
  await using disk = await mkdtempDisposable(join(tmpdir(), 'listings-'))
  await using memory = await mkdtempDisposable('/dev/shm/swarm-listings-')
  const program = `import posix, pathlib, _swarm_hooks, glob, os, sys
names, orders = [f"{kind}.{number}.jpg" for kind in ("cat", "dog", "é") for number in range(30)], set()
for folder in sys.argv[1:]:
    os.chdir(folder)
    names.reverse()
    for name in names: pathlib.Path(name).touch()
    listings = os.listdir(), os.listdir(b"."), os.listdir(os.open(".", 0)), glob.glob("*"), next(os.walk("."))[2]
    paths = os.scandir(), pathlib.Path().iterdir(), pathlib.Path().rglob("*.jpg")
    orders |= {tuple(map(os.fsdecode, each)) for each in listings} | {tuple(path.name for path in each) for each in paths}
print(len({tuple(posix.listdir(folder)) for folder in sys.argv[1:]}), len(orders))
[order] = orders
print(sorted(order) == sorted(names), len({name[0] for name in order[-18:]}))`
  t.deepEqual(await python(program, disk.path, memory.path), ['2 1', 'True 3'])
})

test('the functions can still be pickled, raise at once, and keep rmtree safe', async (t) => {
  const program = `import _swarm_hooks, os, pickle, shutil
print(pickle.loads(pickle.dumps(os.listdir)) is os.listdir, shutil.rmtree.avoids_symlink_attacks)
with os.scandir(path="/") as entries: next(entries)
try: os.scandir("/absent")
except FileNotFoundError: print(list(entries))`
  t.deepEqual(await python(program), ['True True', '[]'])
})
