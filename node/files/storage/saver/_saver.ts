/** Runs the program that saves a job's files against real storages. Time is given to it, so nothing waits. */
import { execFile } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { ExecutionContext } from 'ava'
import { queryOf, reply } from '../../job-api/route.ts'
import { type GangMember, openGang } from '../_gang.ts'
import { Barrier } from '../barrier.ts'

export const PACKAGES = fileURLToPath(new URL('../../../python', import.meta.url))

/** What each program begins with. `Member` is one member of an attempt with folders of its own. */
const START = `
import atexit, json, os, shutil, subprocess, sys, time, urllib.request
from concurrent.futures import ThreadPoolExecutor
from _swarm_files.restored import Restored
from _swarm_saving import index, member as settings
from _swarm_saving.moment import Phase
from _swarm_saving.places import Places
from _swarm_saving.saver import Saver
from swarm import storage

class Member(Saver):
    def __init__(self, name, attempt=1, member=0, members=1, max_bytes=10**9, uploads=(), places={}, **more):
        self.root = os.path.join(os.environ["ROOT"], name)
        shutil.rmtree(self.root, ignore_errors=True)
        self.places = {area: os.path.join(self.root, area) for area in ("work", "output", "sent")}
        for folder in self.places.values():
            os.makedirs(folder)
        for path in uploads:
            self.write(path, mtime=1)
            self.write(f"../sent/{path}", mtime=1)
        self.member, self.now, self.problems = member, time.monotonic(), []
        places = Places(**{**self.places, "layer": "", "has_ray_results": member == 0, **places})
        member = settings.Member(attempt, member, member == 0, members, max_bytes, **more)
        super().__init__(member, places, self.problems.append, lambda files, copies: None)

    @property
    def saved(self):
        return self.backup.listed.files

    def open(self, path, mode="w", text="half"):
        place = os.path.join(self.places["work"], path)
        os.makedirs(os.path.dirname(place), exist_ok=True)
        # Times of files are as coarse as the kernel's ticks.
        time.sleep(0.02)
        file = open(place, mode)
        print(text, end="", file=file, flush=True)
        return file

    def start(self, script):
        process = subprocess.Popen([sys.executable, "-S", "-c", script], cwd=self.places["work"], stdout=subprocess.PIPE)
        atexit.register(process.kill)
        process.stdout.readline()
        return process

    def note(self):
        restored = Restored(self.root)
        for folder, _, names in os.walk(self.places["work"]):
            for name in names:
                restored.add(os.path.relpath(f"{folder}/{name}", self.places["work"]), os.lstat(f"{folder}/{name}"))
        return json.loads(restored.note() or "{}")

    def write(self, path, text="x", mtime=None):
        file = os.path.join(self.places["work"], path)
        os.makedirs(os.path.dirname(file), exist_ok=True)
        with open(file, "w") as out:
            out.write(text)
        if mtime is not None:
            os.utime(file, (mtime, mtime))

    def read(self, path):
        with open(os.path.join(self.places["work"], path)) as file:
            return file.read()

    def after(self, seconds):
        self.now += seconds
        self.due_at = 0
        self.look(self.now)

    def rest(self):
        for _ in range(3):
            self.after(2.5)

    def wait(self):
        self.rest()
        self.after(60)

    def names(self):
        return sorted(self.saved)

def gang(attempt=1, size=2, is_per_node=True, **more):
    return [Member(f"{attempt}-{rank}", attempt, rank, size, peer=str(rank), is_per_node=is_per_node, **more) for rank in range(size)]

def together(members, work=Member.rest):
    with ThreadPoolExecutor(len(members)) as threads:
        list(threads.map(work, members))

def lose(member):
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(storage.url().replace("storage", f"lose?peer={member.member}"))
`

/** Runs a program with a new storage, and a barrier for the two members of `gang()`. Resolves with its lines. */
export async function run(t: ExecutionContext, program: string, maxBytes = 1e6): Promise<string[]> {
  const [member] = await openGang(t, ['a'], { maxBytes })
  return await runOn(t, member!, program)
}

export async function runOn(t: ExecutionContext, member: GangMember, program: string): Promise<string[]> {
  const barrier = new Barrier(['0', '1'])
  member.own.add(barrier.route).add({
    prefix: '/lose',
    handle(request, response) {
      barrier.remove(queryOf(request).get('peer') ?? '')
      reply(response, 204)
    }
  })
  const root = await mkdtemp(join(tmpdir(), 'swarm-saving-'))
  t.teardown(async () => await rm(root, { recursive: true, force: true }))
  const env = {
    ...process.env,
    ROOT: root,
    SWARM_STORAGE: member.url,
    PYTHONPATH: PACKAGES,
    PYTHONDONTWRITEBYTECODE: '1'
  }
  const { stdout } = await promisify(execFile)('python3', ['-S', '-c', START + program], { env })
  return stdout.trim().split('\n')
}
