/** The summary names SQLite files that several providers wrote. */
import test, { type ExecutionContext } from 'ava'
import type { JobView } from '../../node/jobs/job.ts'
import { CAN_SHARE, RANKS } from './_sharing.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'

let stage: Stage

test.before(async () => {
  if (!NEEDS.includes(':')) stage = await Stage.up({ providers: 2, requesters: 1 })
})
test.after.always(async () => await (stage as Stage | undefined)?.down())

/** Runs a program, and returns the paths or codes of the job's hazards. */
async function hazardsOf(t: ExecutionContext, program: string, ...args: string[]): Promise<string[]> {
  const project = stage.folder(program)
  const flags = ['--nodes', '2', '--per-node', '--memory', '800MB', '--json', '-C', project, '-o', stage.output()]
  const { code, stdout, stderr } = await stage.swarm(stage.requester, 'run', ...flags, ...args)
  t.is(code, 125, stderr)
  const { view, result } = JSON.parse(stdout) as Record<'view' | 'result', Pick<JobView, 'hazards'>>
  t.deepEqual(result.hazards, view.hazards)
  for (const { warning } of view.hazards ?? []) t.is(stderr.split(warning).length, 2, stderr)
  return view.hazards?.map((each) => each.path ?? each.code).sort() ?? []
}

const DATABASES = `${RANKS}
import sqlite3
def insert(name, mode='delete'):
    database = sqlite3.connect(f'out/{name}.db')
    database.executescript(f'pragma journal_mode={mode}; create table if not exists t(x); insert into t values(1)')
    database.close()
def turn(is_mine):
    barrier()
    # Modification times are as coarse as the kernel's tick.
    time.sleep(0.2)
    return is_mine
if turn(is_lead): insert('read')
if turn(not is_lead):
    reader = sqlite3.connect('out/read.db')
    reader.execute('select * from t').fetchall()
for is_mine in (not is_lead, is_lead):
    if turn(is_mine):
        insert(rank)
        sqlite3.connect(f'out/{rank}.db').execute('vacuum')
        os.utime(f'out/{rank}.db', (1, 1))
        insert(rank)
        with open('out/text.db', 'a+') as file: file.write('no database')
        insert('both')
        insert('wal', 'wal')
if is_lead: insert('read')
barrier()
sqlite3.connect(f'out/{1 - rank}.db').execute('select * from t').fetchall()
`

const sharing = CAN_SHARE ? it : test.serial.skip
sharing(`${NEEDS.replace('root', 'root, sshfs, FUSE')} only SQLite files with two writers fail the run`, async (t) => {
  t.deepEqual(await hazardsOf(t, DATABASES, '--shared', 'out', '--', 'python', 'main.py'), [
    'out/both.db',
    'out/wal.db'
  ])
})
