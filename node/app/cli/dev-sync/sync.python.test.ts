/** Both ends of the sync, with two directories. `diff` says whether they are equal. */
import { execFile, spawn } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { mkdtempSync, realpathSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Duplex } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import test, { type ExecutionContext } from 'ava'
import { Baseline } from './baseline.ts'
import { LocalTree } from './local-tree.ts'
import { RemoteTree } from './remote-tree.ts'
import { findDivergedPaths, pull } from './pull.ts'
import { push, type SyncContext } from './push.ts'

const PROGRAM = fileURLToPath(new URL('../../../python/_swarm_dev/mirror.py', import.meta.url))
const ALL = { paths: [], dryRun: false }

async function setUp(t: ExecutionContext, upload: string) {
  const dir = realpathSync(mkdtempSync(join(tmpdir(), 'swarm-dev-')))
  t.teardown(() => rmSync(dir, { recursive: true, force: true, maxRetries: 3 }))
  const env = { PATH: process.env['PATH'], SWARM_DEV_STATE: join(dir, 'state') }
  const shellIn = (name: string) => async (script: string) =>
    (await promisify(execFile)('sh', ['-ec', script], { cwd: join(dir, name), env })).stdout
      .trim()
      .replaceAll('\n', ' ')
  const top = shellIn('.')
  const here = shellIn('here')
  const there = shellIn('work')
  await top(`mkdir here; (cd here; ${upload}); cp -a here sent; rm -rf sent/.git; cp -a sent work`)
  const notices: string[] = []
  const changes = new EventEmitter()
  /** Each write is a frame that both nodes forward. */
  const traffic = { writes: 0 }
  const connect = async (attempt: number): Promise<SyncContext> => {
    const child = spawn('python3', ['-IB', PROGRAM, ...['work', 'sent', 'none'].map((name) => join(dir, name))], {
      env
    })
    const pipes = Duplex.from({ readable: child.stdout, writable: child.stdin }).on('error', () => {})
    const write = pipes.write.bind(pipes) as (...args: unknown[]) => boolean
    pipes.write = (...args: unknown[]): boolean => (traffic.writes++, write(...args))
    const remote = new RemoteTree({ pipes, ended: once(child, 'close').then(() => '') })
    const tree = new LocalTree(join(dir, 'here'), [join(dir, 'here', 'variables')], () => changes.emit('change'))
    t.teardown(() => (remote.close(), tree.close()))
    const baseline = new Baseline(join(dir, 'baseline.json'))
    await baseline.connect(remote, attempt)
    return { remote, tree, baseline, admit: async () => {}, notify: (text) => void notices.push(text) }
  }
  const sides = await connect(1)
  t.deepEqual([...(await push(sides)), ...(await push(sides))], [], 'the upload is not sent again')
  let edits = 0
  /** Relies on the watchers alone. Their events are in order, so a last file shows that all have come. */
  const edit = async (script: string): Promise<void> => {
    const last = `.edit-${++edits}`
    await here(`(${script}); touch ${last}`)
    for (;;) {
      const changed = once(changes, 'change')
      await push(sides)
      if (sides.tree.needsScan) continue
      if (sides.tree.entries.has(last)) return
      await changed
    }
  }
  const differences = async (): Promise<string> => await top('diff -r --no-dereference -x .git here work 2>&1 || true')
  return { top, here, there, sides, connect, edit, notices, differences, traffic }
}

test('every kind of edit arrives', async (t) => {
  const { edit, there, differences, notices } = await setUp(t, 'echo 1 > a; mkdir -p d/e; echo 2 > d/e/f')
  const git = 'git -c user.name=a -c user.email=a@example.com'
  for (const script of [
    'echo 3 > a.tmp; mv a.tmp a',
    'touch -r a ../time; echo 4 > a; touch -r ../time a',
    'mv d moved; mkdir -p d/e; echo 5 > d/e/g',
    'echo 6 > d/e/g; echo 7 > moved/e/f',
    'rm -r d; ln -s moved d',
    'rm d; mkdir -p d/e; echo 8 > d/e/f',
    'rm -r a moved; mkdir a; echo 9 > a/b; : > moved',
    `head -c 700000 /dev/urandom > "$(printf 'Mu\\361oz\\n x')"`,
    `git init -qb one; git add *; ${git} commit -qm 1; git checkout -qb two; git mv d c; ${git} commit -qm 2`,
    'git checkout -q one',
    'echo "echo runs" > d/e/f',
    'chmod +x d/e/f'
  ]) {
    await edit(script)
    t.is(await differences(), '', script)
  }
  t.is(await there('test ! -e .git; d/e/f'), 'runs')
  t.deepEqual(notices, [])
})

test('small files travel in batches, in both directions', async (t) => {
  const { here, there, sides, differences, traffic, notices } = await setUp(t, 'touch a')
  const fill = (name: string): string =>
    `mkdir ${name}; cd ${name}; head -c 300000 /dev/urandom | split -a 3 -b 250; touch empty; head -c 5000000 /dev/urandom > xaam.big`
  await there('mkdir up; echo remote > up/xaba')
  await here(fill('up'))
  sides.tree.needsScan = true
  traffic.writes = 0
  t.is((await push(sides)).length, 1203)
  t.true(traffic.writes < 40, `${traffic.writes} writes`)
  t.is(await there('cat up/xaba.remote-1; rm up/xaba.remote-1'), 'remote')
  t.is(notices.length, 1)
  await there(fill('down'))
  traffic.writes = 0
  t.is((await pull(sides, ALL)).files.length, 1202)
  t.true(traffic.writes < 15, `${traffic.writes} round trips`)
  t.is(await differences(), '')
})

test('a file that changes or goes during a pull does not fail the rest of its batch', async (t) => {
  const { here, there, sides } = await setUp(t, 'touch old')
  await there('for f in a b c d; do echo $f > $f; done')
  const request = sides.remote.request.bind(sides.remote)
  sides.remote.request = async (name, ...args) => {
    if (name === 'read') await there('rm b; echo x > c')
    return await request(name, ...args)
  }
  const { files, failed } = await pull(sides, ALL)
  t.deepEqual(files, ['a', 'd'])
  t.deepEqual(failed.map(({ path }) => path).toSorted(), ['b', 'c'])
  t.is(await here('ls -A; cat a d'), 'a d old a d')
})

test('edits over a connection that was replaced are not applied', async (t) => {
  const { here, there, sides, connect } = await setUp(t, 'touch a')
  await connect(1)
  await here('echo 1 > a')
  sides.tree.needsScan = true
  await t.throwsAsync(push(sides))
  t.is(await there('cat a'), '')
})

test('times arrive, also of directories and after a touch, but a file that was changed remotely keeps its own', async (t) => {
  const { edit, here, there, sides } = await setUp(t, 'touch a theirs')
  const times = (paths: string): string =>
    `python3 -c 'import os, sys; print([int(os.lstat(p).st_mtime) for p in sys.argv[1:]])' ${paths}`
  await there('echo remote > theirs')
  await edit('mkdir d; echo 1 > d/b; touch -t 200101010000 a theirs d/b d')
  t.is(await there(times('a d/b d')), await here(times('a d/b d')))
  t.not(await there(times('theirs')), await here(times('theirs')))
  await there('touch -t 200102020000 built')
  await edit('echo 2 > d/b; touch -t 200101020000 d/b')
  t.is(await there('find d/b -newer built'), 'd/b')
  await there('mkdir -p out/empty; echo 2 > out/c; touch -t 200202020000 out/c out/empty out')
  t.deepEqual((await pull(sides, { ...ALL, paths: ['out'] })).files, ['out/c', 'out/empty/'])
  t.is(await here(times('out/c out/empty out')), await there(times('out/c out/empty out')))
})

test('ignored files, credentials and temporary files stay here', async (t) => {
  const upload = 'echo "*.local" > .gitignore; echo template > keys.local; git init -q; git add -f keys.local'
  const { edit, there, notices } = await setUp(t, upload)
  for (const name of ['.env', 'variables', 'x.local', '.a.swp', 'a~', '#a#']) {
    await edit(`echo secret > '${name}'`)
    t.is(await there('grep -rl secret . || true'), '', name)
  }
  await edit('echo edited > keys.local')
  t.is(await there('cat keys.local'), 'edited', 'git tracks it')
  await edit(`printf '!x.local\\nkeys.local\\n' > .swarmignore`)
  t.deepEqual(notices, ['now ignored, and so removed from the session: keys.local'])
  t.is(await there('cat x.local'), 'secret')
})

test('Python sees an edit of the same size in the same second, and no deleted package', async (t) => {
  const { edit, there, differences } = await setUp(t, 'mkdir p; echo "print(1)" > p/m.py')
  const run = 'touch -t 202001010000 p/m.py; python3 -c "import p.m"; test -d p/__pycache__'
  t.is(await there(run), '1')
  await edit('echo "print(2)" > p/m.py')
  t.is(await there(run), '2')
  await edit('rm -r p')
  t.is(await differences(), '')
})

test('changes on both sides lose neither version', async (t) => {
  const { edit, here, there, notices } = await setUp(t, 'mkdir d; touch edited deleted theirs d/old')
  await there('for f in edited deleted theirs new d/new; do echo $f > $f; done')
  await edit('echo mine > edited; echo mine > new; rm -r deleted d')
  t.is(await there('cat edited new *.remote-1 theirs d/*'), 'mine mine deleted edited new theirs d/new')
  t.is(notices.filter((text) => text.includes('changed on both sides')).length, 3)
  t.is(await here('ls; cat theirs'), 'edited new theirs')
})

test('project files that were changed or deleted in the session are named', async (t) => {
  const { edit, there, sides } = await setUp(t, 'mkdir d; touch a b edited gone same d/e')
  await edit('echo 1 > edited; touch new; rm gone')
  t.deepEqual(await findDivergedPaths(sides), [])
  await there('echo 2 > a; rm b new; mv d moved; touch same own')
  t.deepEqual(await findDivergedPaths(sides), ['a', 'b', 'd', 'new'])
})

test('a new provider with an outdated backup catches up, and keeps remote changes', async (t) => {
  const { edit, top, here, there, connect, notices } = await setUp(t, 'touch a b gone')
  await edit('echo 1 > a; echo 1 > b')
  await top('echo remote > work/b; cp -a work backup')
  await edit('echo 2 > a; echo 3 > c; rm gone')
  await top('rm -r work; mv backup work')
  await here('echo offline > d')
  await push(await connect(2))
  t.is(await there('ls; cat *'), 'a b c d 2 remote 3 offline')
  t.deepEqual(notices, [])
})

test('a sync that fails rejects, and the next one catches up', async (t) => {
  const { edit, here, there, sides, differences } = await setUp(t, 'touch a')
  await t.throwsAsync(edit("printf 'a\\0' > .swarmignore; echo 1 > a"), { message: /\.swarmignore/ })
  await here('rm .swarmignore')
  const admit = async (): Promise<void> => await Promise.reject(new Error('restricted'))
  await t.throwsAsync(push({ ...sides, admit }), { message: 'restricted' })
  t.is(await there('cat a'), '')
  // The file changes after it was hashed.
  await push({ ...sides, admit: async () => void (await here('echo 22 > a')) })
  t.is(await differences(), '')
})

test('a pull brings remote changes, and spares local edits and excluded places', async (t) => {
  const upload = 'echo "*.pt" > .gitignore; touch a both gone; mkdir d; ln -s d link'
  const { here, there, sides } = await setUp(t, upload)
  await there('rm gone link; mkdir .git new link; ln -s ../outside out')
  await there('for f in a both new/b new/c m.pt .git/config .env .swarmignore link/x; do echo remote > $f; done')
  await pull(sides, { ...ALL, dryRun: true })
  t.is(await here('cat a; echo mine > both'), '')
  const { files, deleted, ignored, failed } = await pull(sides, ALL)
  t.deepEqual([files, deleted], [['a', 'new/b', 'new/c'], ['gone']])
  t.deepEqual(ignored.toSorted(), ['.env', '.git/config', 'm.pt'])
  t.deepEqual(failed.map(({ path }) => path).toSorted(), ['.swarmignore', 'both', 'link/x', 'out'])
  t.is(await here('cat a both gone new/b; ls d'), 'remote mine remote')
  t.deepEqual(await push(sides), ['both'], 'pulled files are not sent back')
  t.is((await pull(sides, { ...ALL, paths: ['typo'] })).failed.length, 1)
  await there('mkdir __pycache__ more; touch __pycache__/model more/d')
  const named = await pull(sides, { ...ALL, paths: ['__pycache__/model', 'more', 'a'] })
  t.deepEqual([named.files, named.failed.map(({ path }) => path)], [['more/d'], ['__pycache__/model']])
})

test('a pull takes no link that leads to excluded files, or outside through other links', async (t) => {
  const { here, there, sides } = await setUp(t, 'git init -q; printf "private\\ndisk" > .git/info/exclude; touch a')
  await here('touch private; ln -s .. disk')
  await there('mkdir out; cd out; ln -s ../private p; ln -s p chain; ln -s ../disk/x far; ln -s .. up; ln -s ../a good')
  const { files, failed } = await pull(sides, ALL)
  t.deepEqual([files, failed.length], [['out/good'], 4])
})
