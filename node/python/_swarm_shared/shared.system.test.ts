import { it, NEEDS, SEED, withMembers } from './_members.ts'

for (const [where, keepsOnLead] of [
  ['with their writers', 'False'],
  ['on the lead', 'True']
])
  it(`${NEEDS} random operations on three members equal those on one directory, with files ${where}`, async (t) => {
    t.log(`seed ${SEED}`)
    const printed = await withMembers(`
rng = random.Random(${SEED})
os.makedirs('upload/a/b')
for name in ('x', 'a/x', 'a/b/y'): Path('upload', name).write_bytes(rng.randbytes(9000))
shutil.copytree('upload', 'local')
members = start(3, keeps_on_lead=${keepsOnLead})

def write(path, flags, offset, data):
    with open(os.open(path, flags), 'wb', 0) as file:
        file.seek(offset)
        file.write(data)
def patch(path, offset, data):
    with open(path, 'r+b') as file, mmap.mmap(file.fileno(), 0) as memory:
        memory[offset % len(memory)] = data[0]
def describe(path):
    info = os.lstat(path)
    if stat.S_ISDIR(info.st_mode): return info.st_mode, {name: describe(path / name) for name in os.listdir(path)}
    return os.readlink(path) if path.is_symlink() else (info.st_mode, info.st_nlink, info.st_size, path.read_bytes())
def outcome(operation, root):
    try: return operation(root)
    except OSError as error: return errno.errorcode[error.errno]
    except ValueError: return 'empty'

succeeded = set()
for step in range(3000):
    one, other = ('/'.join(rng.choices('ab', k=rng.choice([0, 0, 1, 2])) + [rng.choice('abxyz')]) for _ in range(2))
    data, offset, mode = rng.randbytes(rng.choice([1, 100, 5000, 200_000])), rng.randrange(10_000), rng.choice([0o700, 0o755])
    flags = rng.choice([os.O_WRONLY, os.O_RDWR]) | rng.choice([0, os.O_CREAT, os.O_CREAT | os.O_EXCL]) | rng.choice([0, os.O_TRUNC, os.O_APPEND])
    name, operation = rng.choice([
        *[('write', lambda root: write(root / one, flags, offset, data))] * 3,
        *[('read', lambda root: (root / one).read_bytes())] * 2,
        ('map', lambda root: patch(root / one, offset, data)),
        ('truncate', lambda root: os.truncate(root / one, offset)),
        ('chmod', lambda root: os.chmod(root / one, mode)),
        ('utime', lambda root: os.utime(root / one, (offset, offset), follow_symlinks=False)),
        ('mkdir', lambda root: os.mkdir(root / one)),
        ('rmdir', lambda root: os.rmdir(root / one)),
        ('unlink', lambda root: os.unlink(root / one)),
        ('rename', lambda root: os.rename(root / one, root / other)),
        ('link', lambda root: os.link(root / one, root / other)),
        ('symlink', lambda root: os.symlink(other, root / one)),
        ('describe', lambda root: describe(root / one)),
    ])
    expected, found = outcome(operation, Path('local')), outcome(operation, rng.choice(members).path)
    assert found == expected, (step, name, one, other, str(expected)[:200], str(found)[:200])
    if not isinstance(expected, str): succeeded.add(name)
print(json.dumps([len(succeeded), [describe(member.path) == describe(Path('local')) for member in members]]))
`)
    t.deepEqual(printed, [[13, [true, true, true]]])
  })

it(`${NEEDS} no increment under a lock is lost, and no appended line`, async (t) => {
  const printed = await withMembers(`
for name in ('flock', 'lockf', 'script'): Path('upload', name).write_text('0')
members = start(3)
def increment(file):
    file.seek(0)
    count = int(file.read() or 0)
    file.seek(0)
    file.write(b'%d' % (count + 1))
def work(member, number):
    log = open(member / 'log', 'ab', 0)
    kept = open(member / 'lockf', 'r+b', 0)
    for step in range(50):
        with open(member / 'flock', 'r+b', 0) as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            increment(file)
        fcntl.lockf(kept, fcntl.LOCK_EX)
        increment(kept)
        fcntl.lockf(kept, fcntl.LOCK_UN)
        # A lock on an upload that nobody writes.
        with open(member / 'script') as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            with open(os.open(member / 'new', os.O_RDWR | os.O_CREAT), 'r+b', 0) as file: increment(file)
        log.write(b'%d %d %s\\n' % (number, step, b'x' * 3000))
    log.close()
together(work, members)
print(json.dumps([(members[1] / name).read_text() for name in ('flock', 'lockf', 'new')]))
lines = (members[2] / 'log').read_text().splitlines()
print(json.dumps(sorted(lines) == sorted(f"{number} {step} {'x' * 3000}" for number in range(3) for step in range(50))))
`)
  t.deepEqual(printed, [['150', '150', '150'], true])
})

it(`${NEEDS} a lock stays with an upload that is then written, and a signal ends the wait for it`, async (t) => {
  const printed = await withMembers(`
Path('upload/file').write_text('old')
lead, one, two = start(3)
held, wanted = open(one / 'file', 'rb', 0), open(two / 'file')
fcntl.flock(held, fcntl.LOCK_SH)
(two / 'file').write_text('new')
def give_up(*_): raise TimeoutError(errno.ETIMEDOUT, '')
signal.signal(signal.SIGALRM, give_up)
signal.setitimer(signal.ITIMER_REAL, 0.1)
print(json.dumps([error_of(fcntl.flock, wanted, fcntl.LOCK_EX), error_of(fcntl.flock, wanted, fcntl.LOCK_EX | fcntl.LOCK_NB)]))
print(json.dumps(held.read().decode()))
held.close()
print(json.dumps(error_of(fcntl.flock, wanted, fcntl.LOCK_EX)))
`)
  t.deepEqual(printed, [['ETIMEDOUT', 'EAGAIN'], 'new', null])
})

for (const journal of ['delete', 'wal'])
  it(`${NEEDS} SQLite keeps the rows of all members, with the journal mode ${journal}`, async (t) => {
    const printed = await withMembers(`
members = start(3)
with sqlite3.connect(members[1] / 'db') as database: database.executescript('pragma journal_mode=${journal}; create table rows (text)')
database.close()
def work(member, number):
    database = sqlite3.connect(member / 'db', timeout=200)
    for step in range(40):
        with database: database.execute('insert into rows values (?)', [f'{number} {step} ' * 100])
        database.execute('select count(*) from rows').fetchall()
    database.close()
together(work, members * 2)
database = sqlite3.connect(members[2] / 'db')
print(json.dumps([database.execute(query).fetchone()[0] for query in ('select count(distinct text) from rows', 'pragma integrity_check')]))
`)
    t.deepEqual(printed, [[240, 'ok']])
  })

it(`${NEEDS} members that map one file keep each other's bytes within a page`, async (t) => {
  const printed = await withMembers(`
Path('upload/rows').write_bytes(b'.' * 12_000)
members = start(3)
files = [open(member / 'rows', 'r+b') for member in members]
memories = [mmap.mmap(file.fileno(), 0) for file in files]
for half in (0, 6000):
    for number, memory in enumerate(memories): memory[half + number : half + 6000 : 3] = b'%d' % number * 2000
    for memory in memories: memory.flush()
print(json.dumps((members[0] / 'rows').read_bytes() == b'012' * 4000))
`)
  t.deepEqual(printed, [true])
})

it(`${NEEDS} a lock shows no page of a mapped file without the pages that were changed before it`, async (t) => {
  const printed = await withMembers(`
Path('upload/index').write_bytes(b'.' * 5 * mmap.PAGESIZE)
members = start(3)
files = [open(member / 'index', 'r+b') for member in members]
memories = [mmap.mmap(file.fileno(), 0) for file in files]
for number, memory in enumerate(memories):
    memory[-1] = memory[0] = ord(str(number))
    # The kernel writes the first page back first, at any time.
    memory.flush(0, mmap.PAGESIZE)
    fcntl.lockf(files[number - 1], fcntl.LOCK_SH, 1)
    print(json.dumps(chr(memories[number - 1][0]) + chr(memories[number - 1][-1])))
`)
  t.deepEqual(printed, ['00', '11', '22'])
})

it(`${NEEDS} a file that is replaced again and again is whole for every reader`, async (t) => {
  const printed = await withMembers(`
members = start(3)
(members[0] / 'latest').write_bytes(b'0')
def work(member, number):
    for step in range(1, 300):
        if number < 2:
            (member / f'{number}.tmp').write_bytes(bytes([step % 250 + 1]) * (step % 250 + 1) * 100)
            os.replace(member / f'{number}.tmp', member / 'latest')
        content = (member / 'latest').read_bytes()
        assert content == b'0' or content == content[:1] * content[0] * 100, (len(content), set(content))
together(work, members)
print(json.dumps(os.listdir(members[2].path)))
`)
  t.deepEqual(printed, [['latest']])
})

it(`${NEEDS} content stays with its writer, and bytecode and caches stay unseen`, async (t) => {
  const printed = await withMembers(`
Path('upload/data').write_text('uploaded')
lead, other = start(2)
for name in ('out/shard', 'out/__pycache__/code.pyc', '.cache/model'):
    (other / name).parent.mkdir(exist_ok=True)
    (other / name).write_text('written')
print(json.dumps([sorted(os.listdir(lead.path)), os.listdir(lead / 'out'), os.path.getsize(lead.disk / 'out/shard')]))
os.kill(lead.process.pid, signal.SIGSTOP)
print(json.dumps([(other / name).read_text() for name in ('data', 'out/shard')]))
os.kill(lead.process.pid, signal.SIGCONT)
shutil.rmtree(lead / 'out')
print(json.dumps(sorted(os.listdir(other.disk))))
`)
  t.deepEqual(printed, [
    [['data', 'out'], ['shard'], 0],
    ['uploaded', 'written'],
    ['.cache', 'data']
  ])
})

it(`${NEEDS} calls wait through an outage; a lost member's locks are freed, and its files fail`, async (t) => {
  const printed = await withMembers(`
lead, one, two = start(3)
(lead / 'lock').touch()
(two / 'shard').write_text('written')
held = open(two / 'lock')
fcntl.flock(held, fcntl.LOCK_EX)
subprocess.run('ip link set lo down', shell=True, check=True)
waiting = subprocess.Popen(['sh', '-c', 'cat shard > copy'], cwd=one.path)
try: waiting.wait(1)
except subprocess.TimeoutExpired: print(json.dumps('waits'))
subprocess.run('ip link set lo up', shell=True, check=True)
print(json.dumps([waiting.wait(), (lead / 'copy').read_text()]))

os.kill(two.process.pid, signal.SIGSTOP)
for member in (lead, one):
    member.tell(f'lost {two.address}')
    member.expect('memberLost')
(one / 'later').touch()
print(json.dumps([error_of(fcntl.flock, open(one / 'lock'), fcntl.LOCK_EX), error_of((one / 'shard').read_text)]))
two.process.kill()
`)
  t.deepEqual(printed, ['waits', [0, 'written'], [null, 'EIO']])
})

it(`${NEEDS} in a job that stops, a program can save its work although a member is silent`, async (t) => {
  const printed = await withMembers(`
lead, one, silent = start(3)
os.kill(silent.process.pid, signal.SIGSTOP)
for member in (lead, one): member.tell('stopping')
(one / 'checkpoint').write_text('saved')
print(json.dumps((lead / 'checkpoint').read_text()))
`)
  t.deepEqual(printed, ['saved'])
})

it(`${NEEDS} a write that fails on another member fails close, and is reported`, async (t) => {
  const printed = await withMembers(`
import resource
lead, other = start(2, keeps_on_lead=True)
resource.prlimit(lead.process.pid, resource.RLIMIT_FSIZE, (10, 10))
print(json.dumps([error_of((other / 'large').write_text, 'x' * 100), other.expect('broken')]))
`)
  t.deepEqual(printed, [['EFBIG', 'a write to large failed: File too large']])
})

it(`${NEEDS} when the lead's program ends, files that others keep open or mapped are written back`, async (t) => {
  const printed = await withMembers(`
Path('upload/mapped').write_text('old')
lead, other = start(2, keeps_on_lead=True)
memory = mmap.mmap(os.open(other / 'mapped', os.O_RDWR), 0)
memory[:] = b'new'
log = open(other / 'log', 'wb', 0)
log.write(bytes(8_000_000))
lead.tell('check')
lead.expect('checked')
print(json.dumps([(lead.disk / 'mapped').read_text(), os.path.getsize(lead.disk / 'log')]))
`)
  t.deepEqual(printed, [['new', 8_000_000]])
})

for (const [when, listed] of [
  ['later', 2],
  ['although the lead has expected it', 3]
])
  it(`${NEEDS} a member that joins ${when} sees what the others see, whatever it has restored`, async (t) => {
    const printed = await withMembers(`
os.makedirs('upload/tmp/sub')
for name in ('deleted', 'changed', 'old', 'kept', 'tmp/sub/weights'): Path('upload', name).write_text('uploaded')
settings = {'keeps_on_lead': True, 'may_grow': True}
lead, other = Member(0, ${listed}, **settings), Member(1, 2, **settings)
if ${listed} == 3: added = Member(2, 3, is_added=True, **settings)
os.remove(other / 'deleted')
os.rename(other / 'old', other / 'new')
os.rename(other / 'tmp', other / 'checkpoint')
os.symlink('new', other / 'latest')
for name in ('changed', 'made'): (other / name).write_text('written')
if ${listed} == 2:
    # A backup has only what is still as it was restored.
    for name in ('changed', 'old'): os.remove(f'upload/{name}')
    added = Member(2, 3, is_added=True, **settings)
with open(added / 'new', 'a') as file: file.write(' and more')
for member in (other, added):
    print(json.dumps({str(path.relative_to(member.path)): path.read_text() for path in member.path.rglob('*') if path.is_file()}))
`)
    const files = {
      changed: 'written',
      made: 'written',
      kept: 'uploaded',
      'checkpoint/sub/weights': 'uploaded',
      new: 'uploaded and more',
      latest: 'uploaded and more'
    }
    t.deepEqual(printed, [files, files])
  })

it(`${NEEDS} readers that open a rewritten file at the same time all get its new content`, async (t) => {
  const printed = await withMembers(`
lead, other = start(2)
def check(member, number):
    with open(member / 'best', 'rb') as file: assert os.pread(file.fileno(), 1, 31_000_000) == bytes([step])
for step in range(6):
    (lead / 'best').write_bytes(bytes([step]) * 32_000_000)
    together(check, [other] * 4)
    (other / 'best').read_bytes()
print(json.dumps(step))
`)
  t.deepEqual(printed, [5])
})

it(`${NEEDS} a link that is swapped always leads somewhere, and its copy is no placeholder`, async (t) => {
  const printed = await withMembers(`
sys.path.insert(0, PACKAGE)
from _swarm_files.placeholders import is_placeholder
Path('upload/target').touch()
members = start(2)
os.symlink('target', members[0] / 'latest')
def work(member, number):
    for _ in range(300):
        if number == 0:
            os.symlink('target', member / 'next')
            os.replace(member / 'next', member / 'latest')
        (member / 'latest').read_bytes()
together(work, members)
shutil.copy2(members[1] / 'latest', 'copy', follow_symlinks=False)
print(json.dumps([is_placeholder(os.lstat(path)) for path in (members[1].disk / 'latest', 'copy')]))
`)
  t.deepEqual(printed, [[true, false]])
})

it(`${NEEDS} a directory can be renamed although an overlay refuses that, or bytecode is in the way`, async (t) => {
  const printed = await withMembers(`
os.makedirs('upload/out/sub')
os.mkdir('upload/old')
Path('upload/out/sub/file').write_text('uploaded')
lead = Member(0, 2)
other = Member(1, 2, is_overlay=True)
os.mkdir(other / 'old/__pycache__')
os.rename(lead / 'out', lead / 'old')
print(json.dumps([[os.listdir(member.path), (member / 'old/sub/file').read_text()] for member in (lead, other)]))
`)
  const seen = [['old'], 'uploaded']
  t.deepEqual(printed, [[seen, seen]])
})

it(`${NEEDS} a member serves only callers with the secret, and only files of the shared directory`, async (t) => {
  const printed = await withMembers(`
import struct
Path('outside').write_text('private')
os.makedirs('upload/.cache')
for name in ('inside', '.cache/token'): Path('upload', name).touch()
os.symlink(os.getcwd(), 'upload/up')
os.symlink(os.path.abspath('outside'), 'upload/link')
[lead] = start(1)
def connect(secret):
    connection = socket.create_connection((lead.address, 20083))
    connection.sendall(secret + socket.inet_aton('127.0.0.9'))
    return connection, connection.recv(1).decode()
def call(*values):
    text = json.dumps([0, 0, False, *values]).encode()
    connection.sendall(struct.pack('!II', len(text), 0) + text)
    length, _ = struct.unpack('!II', connection.recv(8, socket.MSG_WAITALL))
    return errno.errorcode.get(json.loads(connection.recv(length, socket.MSG_WAITALL))[3])
print(json.dumps(connect(b'wrong!')[1]))
connection, _ = connect(b'secret')
print(json.dumps([call('find', f'{PROJECT}/{name}') for name in ('inside', '../outside', 'up/outside', 'link', '.cache/token')]))
print(json.dumps([call('find', os.path.abspath('outside')), call('apply', 'unlink', 0, f'{PROJECT}/inside')]))
`)
  t.deepEqual(printed, ['', [null, 'EPERM', 'ENOTDIR', 'ENOENT', 'EPERM'], ['EPERM', 'EPERM']])
})
