/** Members that act at the same time, or in turns, get what processes get on one disk. */
import { it, NEEDS, SEED, withMembers } from './_members.ts'

/** `barrier(count)` serves so many processes. Like that of ranks, it does not use the directory. */
const BARRIER = `
import multiprocessing
def barrier(count): return multiprocessing.Barrier(count, timeout=100).wait
`

it(`${NEEDS} all members list a directory in one order, which is not that of the names`, async (t) => {
  const printed = await withMembers(`
for number in range(50): Path(f'upload/{number}.txt').touch()
members = start(3)
for number in range(50, 80): (members[number % 3] / f'{number}.txt').touch()
first, *others = [os.listdir(member.path) for member in members]
print(json.dumps([len(first), [each == first for each in others], first == sorted(first)]))
print(json.dumps(os.listdir(members[0].disk) == os.listdir(members[1].disk)))
`)
  t.deepEqual(printed, [[80, [true, true], false], false])
})

it(`${NEEDS} each history of names and locks on three members is linearizable`, async (t) => {
  t.log(`seed ${SEED}`)
  const printed = await withMembers(`${BARRIER}
import functools
ROUNDS, STEPS = 60, 25
for round in range(ROUNDS):
    os.mkdir(f'upload/{round}')
    Path(f'upload/lock-{round}').touch()
members, meet = start(3), barrier(3)

def work(member, number):
    rng, history = random.Random(${SEED} * 3 + number), []
    for round in range(ROUNDS):
        os.chdir(member / str(round))
        lock = None
        meet()
        for _ in range(STEPS):
            name = rng.choice(['create', 'create', 'unlink', 'rename', 'rename', 'mkdir', 'rmdir', 'exists', 'list', 'lock'])
            one, other = rng.sample(rng.choice(['abc', 'abc', 'XY']) if name in ('rename', 'exists') else 'XY' if 'dir' in name else 'abc', 2)
            if name == 'lock' and lock: name = 'close'
            if name == 'lock': lock = open(f'../lock-{round}')
            began = time.monotonic()
            if name == 'create': outcome = error_of(lambda: open(one, 'x').close())
            elif name == 'rename': outcome = error_of(os.rename, one, other)
            elif name == 'exists': outcome = error_of(os.lstat, one)
            elif name == 'list': outcome = ''.join(sorted(os.listdir()))
            elif name == 'lock': outcome = error_of(fcntl.flock, lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            elif name == 'close': outcome = lock.close()
            else: outcome = error_of(getattr(os, name), one)
            history.append((began, time.monotonic(), name, one, other, outcome))
            if name == 'close' or (name == 'lock' and outcome): lock = lock.close()
        meet()
    Path(f'{member.disk}.json').write_text(json.dumps(history))
together(work, members)

def model(names, name, one, other):
    """The outcome on one disk, and the names after it. '!' stands for the lock."""
    if name == 'list': return ''.join(sorted(names - {'!'})), names
    if name == 'lock': return ('EAGAIN', names) if '!' in names else (None, names | {'!'})
    if name == 'close': return None, names - {'!'}
    if name in ('create', 'mkdir'): return ('EEXIST', names) if one in names else (None, names | {one})
    if one not in names: return 'ENOENT', names
    return None, names if name == 'exists' else names - {one} | ({other} if name == 'rename' else set())

def is_linearizable(histories):
    @functools.cache
    def search(done, names):
        calls = {at: history[done[at]] for at, history in enumerate(histories) if done[at] < len(history)}
        for at, (began, _, *call, outcome) in calls.items():
            expected, after = model(names, *call)
            is_next = all(began < ended for _, ended, *_ in calls.values())
            if is_next and outcome == expected and search((*done[:at], done[at] + 1, *done[at + 1:]), after): return True
        return not calls
    return search((0,) * len(histories), frozenset())

histories = [json.loads(Path(f'{member.disk}.json').read_text()) for member in members]
rounds = [[history[at : at + STEPS] for history in histories] for at in range(0, ROUNDS * STEPS, STEPS)]
print(json.dumps([each for each in rounds if not is_linearizable(each)][:1]))
two_winners = [[(0, 1, 'create', 'a', '', None), (2, 4, 'rename', 'a', 'b', None)], [(3, 5, 'rename', 'a', 'b', None)]]
print(json.dumps(is_linearizable(two_winners)))
`)
  t.deepEqual(printed, [[], false])
})

it(`${NEEDS} of several renames of one file or directory, one succeeds`, async (t) => {
  const printed = await withMembers(`${BARRIER}
os.makedirs('upload/todo'), os.makedirs('upload/done')
for task in range(300): (Path.touch if task % 2 else Path.mkdir)(Path(f'upload/todo/{task}'))
members, meet, claims = start(3), barrier(3), multiprocessing.Value('i')
def work(member, number):
    for task in range(300):
        meet()
        time.sleep(random.random() * 0.002)
        if error_of(os.rename, member / f'todo/{task}', member / f'done/{task}') is None:
            with claims.get_lock(): claims.value += 1
together(work, members)
print(claims.value)
`)
  t.deepEqual(printed, [300])
})

it(`${NEEDS} a new file does not get the inode number of a deleted one that is still open`, async (t) => {
  const printed = await withMembers(`
members = start(3)
for maker in members:
    (maker / 'lock').touch()
    opened = [open(member / 'lock') for member in members]
    os.remove(maker / 'lock')
    (maker / 'lock').touch()
    print(json.dumps([os.path.samestat(os.fstat(file.fileno()), os.stat(member / 'lock')) for file, member in zip(opened, members)]))
    os.remove(maker / 'lock')
(members[0] / 'new').touch()
print(json.dumps([[entry.inode() for entry in os.scandir(member.path)] == [os.stat(member / 'new').st_ino] for member in members]))
`)
  const none = [false, false, false]
  t.deepEqual(printed, [none, none, none, [true, true, true]])
})

it(`${NEEDS} a lock has ended when close returns, and not before`, async (t) => {
  const printed = await withMembers(`
members = start(3)
(members[1] / 'table').touch()
def try_lock(file): return error_of(fcntl.flock, file, fcntl.LOCK_EX | fcntl.LOCK_NB)
outcomes = set()
for turn in range(300):
    first, second = (open(member / 'table', 'r+b') for member in random.sample(members, 2))
    before = try_lock(first), try_lock(second)
    first.close()
    outcomes.add((*before, try_lock(second)))
    second.close()
print(json.dumps(list(outcomes)))
`)
  t.deepEqual(printed, [[[null, 'EAGAIN', null]]])
})

it(`${NEEDS} an append of any size stays in one piece, and in the order of its writer`, async (t) => {
  const printed = await withMembers(`${BARRIER}
members, meet = start(3), barrier(3)
SIZES = [3 << 20, 10, 1 << 20, 5000, (2 << 20) + 1, 10] * 4
def row(number, size): return bytes([65 + number]) * (size - 1) + b'\\n'
def work(member, number):
    with open(member / 'rows', 'ab', 0) as file:
        meet()
        for size in SIZES: file.write(row(number, size))
        # From aligned memory, the last piece is a full one. Others must not wait until this file is closed.
        aligned = mmap.mmap(-1, 1 << 20)
        aligned[:] = row(number, 1 << 20)
        file.write(aligned)
        meet()
        assert os.path.getsize(member / 'rows') == 3 * (sum(SIZES) + (1 << 20))
        meet()
together(work, members)
rows = (members[0] / 'rows').read_bytes().splitlines(keepends=True)
print(json.dumps([[each for each in rows if each[0] == 65 + number] == [row(number, size) for size in [*SIZES, 1 << 20]] for number in range(3)]))
`)
  t.deepEqual(printed, [[true, true, true]])
})

it(`${NEEDS} a descriptor appends once it gets O_APPEND, and until it loses it`, async (t) => {
  const printed = await withMembers(`
members = start(2)
files = [os.open(member / 'rows', os.O_WRONLY | os.O_CREAT) for member in members]
for file in files: fcntl.fcntl(file, fcntl.F_SETFL, os.O_APPEND)
for file, text in [*zip(files, (b'x', b'y'))] * 3:
    os.write(file, text)
    os.fsync(file)
file = os.open(members[1] / 'rows', os.O_WRONLY | os.O_APPEND)
fcntl.fcntl(file, fcntl.F_SETFL, 0)
os.pwrite(file, b'z', 0)
print(json.dumps((members[0] / 'rows').read_text()))
`)
  t.deepEqual(printed, ['zyxyxy'])
})

it(`${NEEDS} an open sees what others have written to files that they keep open or mapped`, async (t) => {
  const printed = await withMembers(`
members = start(3)
(members[0] / 'array').write_bytes(bytes(9000))
(members[0] / 'rows').touch()
os.link(members[0] / 'array', members[0] / 'other name')
arrays = [mmap.mmap(os.open(member / 'array', os.O_RDWR), 0) for member in members]
logs = [open(member / 'rows', 'ab', 0) for member in members]
stale = []
for step in range(1, 28):
    writer, reader = step % 3, members[step // 3 % 3]
    arrays[writer][step * 300] = step
    logs[writer].write(bytes(700_000))
    seen = len((reader / 'rows').read_bytes()) / 700_000, (reader / ('array' if step % 2 else 'other name')).read_bytes()[step * 300]
    if seen != (step, step): stale.append([step, *seen])
print(json.dumps(stale))
`)
  t.deepEqual(printed, [[]])
})

it(`${NEEDS} a lock on one file shows what was written to others that stay open`, async (t) => {
  const printed = await withMembers(`${BARRIER}
Path('upload/counter').write_bytes(bytes(1))
members = start(3)
def work(member, number):
    counter = mmap.mmap(os.open(member / 'counter', os.O_RDWR), 0)
    rows = open(os.open(member / 'rows', os.O_RDWR | os.O_CREAT), 'r+b', 0)
    for _ in range(40):
        with open(member / 'lock', 'w') as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            counter[0] += 1
            rows.seek(0, os.SEEK_END)
            rows.write(b'row\\n')
    counter.close(), rows.close()
together(work, members * 2)
print(json.dumps([(members[0] / 'counter').read_bytes()[0], (members[0] / 'rows').read_text().count('row')]))
`)
  t.deepEqual(printed, [[240, 240]])
})

it(`${NEEDS} a read-only SQLite connection sees each commit`, async (t) => {
  const printed = await withMembers(`${BARRIER}
members, meet = start(2), barrier(2)
def work(member, number):
    if number == 0:
        database = sqlite3.connect(member / 'db', isolation_level=None)
        database.executescript('create table best (epoch); insert into best values (0); pragma journal_mode=wal')
    meet()
    if number == 1: database = sqlite3.connect(f'file:{member / "db"}?mode=ro', uri=True)
    seen = []
    for epoch in range(10):
        if number == 0: database.executescript(f'update best set epoch = {epoch}; pragma wal_checkpoint')
        meet()
        seen += database.execute('select epoch from best').fetchall()[0]
        meet()
    if number == 1: print(json.dumps(seen), flush=True)
together(work, members)
`)
  t.deepEqual(printed, [[0, 1, 2, 3, 4, 5, 6, 7, 8, 9]])
})
