/** Runs the program that saves a job's files against real storages. Time is given to it, so nothing waits. */
import { execFile } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { ExecutionContext } from 'ava'
import type { GangMember } from './_gang.ts'

export const PACKAGES = fileURLToPath(new URL('../../python', import.meta.url))

/** What each program begins with. `Member` is one member of an attempt with folders of its own. */
const START = `
import os, sys
from _swarm_saving.saver import Saver
from swarm import storage

class Member(Saver):
    def __init__(self, name, attempt=1, member=0, members=1, max_bytes=10**9, **more):
        root = os.path.join(os.environ["ROOT"], name)
        places = {area: os.path.join(root, area) for area in ("work", "output")}
        sent = os.path.join(root, "sent")
        for folder in (*places.values(), sent):
            os.makedirs(folder, exist_ok=True)
        super().__init__(attempt, member, member == 0, members, max_bytes, places, sent, os.path.join(root, "none"), **more)
        self.places, self.now = places, 0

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
        self.look(self.now)

    def rest(self):
        self.after(1)
        self.after(1)

    def names(self):
        return sorted(self.saved)
`

export async function run(t: ExecutionContext, member: Pick<GangMember, 'url'>, program: string): Promise<string[]> {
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
