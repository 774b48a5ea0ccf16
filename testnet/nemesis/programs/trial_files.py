"""Programs whose state is more than the contents of closed files. The first argument names the function.

Each repairs only what `kill -9` can break, so files of different moments give missing or repeated rows.
"""

import ctypes
import glob
import mmap
import multiprocessing
import os
import shutil
import sys
from collections.abc import Callable
from itertools import islice
from pathlib import Path

from trial_steps import COUNT, drop_unsaved, load, pace, report, save, steps

RESULTS = Path("results.csv")
STATE = Path("state/done.txt")
WORKERS = 4
ROW_BYTES = 256
ARRAY = Path("vectors.dat")
# More than the providers allow for a backup.
OUTGROWN_BYTES = 80 * 2**20


def append_rows(start: int, mark: Callable[[int], object], path: Path = RESULTS) -> None:
    drop_unsaved(path, start)
    with path.open("ab", buffering=0) as rows:
        for number in steps(start):
            rows.write(b"%d\n" % number)
            mark(number)


def append_with_position(position: Path, path: Path = RESULTS) -> None:
    append_rows(load(position), lambda number: save(position, number + 1), path)


def fill_shards(pattern: str, start: int, mark: Callable[[int], object]) -> None:
    """Each run closes one new shard, and keeps a second open until its end."""
    earlier = glob.glob(pattern)
    for name in earlier:
        drop_unsaved(Path(name), start)
    numbers = steps(start)
    for index, part in enumerate((islice(numbers, 2), numbers), len(earlier)):
        path = Path(pattern.replace("*", str(index)))
        path.parent.mkdir(exist_ok=True)
        with path.open("wb", buffering=0) as shard:
            for number in part:
                shard.write(b"%d\n" % number)
                mark(number)


def shards_and_markers(pattern: str) -> None:
    """The markers look like further outputs."""
    fill_shards(pattern, len(glob.glob("out/[0-9]*.csv")), lambda number: Path(f"out/{number}.csv").write_text("done"))


def shards_and_position(pattern: str) -> None:
    fill_shards(pattern, load(STATE), lambda number: save(STATE, number + 1))


def write_missing(is_done: Callable[[Path], bool], suffix: str) -> None:
    """An output is open while it is computed, and closed only for a moment before the next."""
    os.makedirs("out", exist_ok=True)
    missing = [number for number in range(COUNT) if not is_done(Path(f"out/{number}.txt"))]
    report("from", COUNT - len(missing))
    for number in missing:
        with open(f"out/{number}{suffix}", "wb", buffering=0) as part:
            hurries = pace(number == missing[-1])
            part.write(b"%d\n" % number)
        os.replace(f"out/{number}{suffix}", f"out/{number}.txt")
        if not hurries:
            report("done", number + 1)


def skip_existing() -> None:
    write_missing(Path.exists, ".part")


def skip_nonempty() -> None:
    write_missing(lambda path: path.exists() and path.stat().st_size > 0, ".txt")


def map_like_numpy(descriptor: int, size: int) -> memoryview:
    """Python's mmap keeps a duplicate of the descriptor."""
    return memoryview(mmap.mmap(descriptor, size))


def map_like_c(descriptor: int, size: int) -> memoryview:
    libc = ctypes.CDLL(None)
    libc.mmap.restype = ctypes.c_void_p
    libc.mmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int, ctypes.c_int, ctypes.c_int, ctypes.c_long]
    address = libc.mmap(None, size, mmap.PROT_READ | mmap.PROT_WRITE, mmap.MAP_SHARED, descriptor, 0)
    return memoryview((ctypes.c_char * size).from_address(address)).cast("B")


def fill_array(map_file: Callable[[int, int], memoryview], outgrows_at: int = COUNT) -> None:
    size = COUNT * ROW_BYTES
    with ARRAY.open("a+b") as file:
        file.truncate(max(size, ARRAY.stat().st_size))
        array = map_file(file.fileno(), size)
    for number in steps(load(STATE)):
        if number == outgrows_at:
            with ARRAY.open("ab") as file:
                file.write(b"\xff" * OUTGROWN_BYTES)
        array[number * ROW_BYTES : (number + 1) * ROW_BYTES] = b"\1" * ROW_BYTES
        save(STATE, number + 1)
    RESULTS.write_text("".join(f"{number}\n" for number in range(COUNT) if array[number * ROW_BYTES]))
    os.truncate(ARRAY, size)


def mapped() -> None:
    fill_array(map_like_numpy)


def mapped_and_closed() -> None:
    fill_array(map_like_c)


def outgrown_array() -> None:
    fill_array(map_like_numpy, outgrows_at=12)


def write_part(worker: int, numbers: list[int]) -> None:
    with open(f"part-{os.getpid()}.csv", "wb", buffering=0) as part:
        for number in numbers:
            hurries = pace(number == numbers[-1])
            part.write(b"%d\n" % number)
            save(Path(f"status-{worker}.json"), number)
            if not hurries and worker == 0:
                report("done", number + 1)


def pid_names() -> None:
    done: set[int] = set()
    for path in Path().glob("part-*.csv"):
        drop_unsaved(path, None)
        done.update(map(int, path.read_bytes().split()))
    report("from", len(done))
    shares = [[number for number in range(worker, COUNT, WORKERS) if number not in done] for worker in range(WORKERS)]
    workers = [multiprocessing.get_context("fork").Process(target=write_part, args=each) for each in enumerate(shares)]
    for worker in workers:
        worker.start()
    for worker in workers:
        worker.join()
    sys.exit(any(worker.exitcode for worker in workers))


def pid_lock() -> None:
    lock = Path("running.pid")
    if lock.exists() and os.path.exists(f"/proc/{load(lock)}"):
        sys.exit("already running")
    save(lock, os.getpid())
    append_with_position(STATE)
    lock.unlink()


def hard_link() -> None:
    """Only the second name is judged."""
    first = Path("run-1.csv")
    first.touch()
    if not RESULTS.exists():
        os.link(first, RESULTS)
    append_with_position(STATE, first)


def marker_directories() -> None:
    os.makedirs("done", exist_ok=True)
    append_rows(len(os.listdir("done")), lambda number: os.mkdir(f"done/{number}"))


def dot_cache() -> None:
    append_with_position(Path(".cache/done.txt"))


def file_to_directory() -> None:
    """`state` is uploaded as a file."""
    if STATE.parent.is_file():
        STATE.parent.unlink()
    append_with_position(STATE)


def directory_to_link() -> None:
    """`state` is uploaded as a directory."""
    if not STATE.parent.is_symlink():
        os.makedirs("first", exist_ok=True)
        shutil.rmtree(STATE.parent, ignore_errors=True)
        STATE.parent.symlink_to("first")
    append_with_position(STATE)


globals()[sys.argv[1]](*sys.argv[2:])
