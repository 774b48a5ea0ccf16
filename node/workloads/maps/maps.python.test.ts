import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { until } from '../../machine/privileged/host/wait.ts'
import { needs, setUp } from './_maps.ts'

const UPPER = 'import sys; print(sys.stdin.read().strip().upper())'

test('numbers become arguments, results come in their order, and a table has every piece', async (t) => {
  const { begin, ended, output } = setUp(t)
  await begin(['1..30'], ['sh', '-c', 'echo "seed $1"', '_', '{}'])
  t.like(await ended(), { state: 'completed', pieces: 30, done: 30, failed: 0 })
  const lines = Array.from({ length: 30 }, (_, at) => `seed ${at + 1}\n`)
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), lines.join(''))
  const table = readFileSync(join(output, 'pieces.csv'), 'utf8').trim().split('\n')
  t.is(table.length, 31)
  t.regex(table[1] ?? '', /^1,1,done,provider-\d,[\d.]+,1,0,7,$/)
})

test('a map is complete only when its workers have freed their providers', async (t) => {
  const { begin, ended, node } = setUp(t)
  // A real job ends some time after it was asked to stop.
  node.stop = async (job) => void setTimeout(() => node.end(job, 'stopped'), 300)
  await begin(['1..2'], ['echo', '{}'])
  const { state, workers } = await ended()
  t.is(state, 'completed')
  const working = workers.filter(({ done }) => done > 0).map(({ job }) => node.job(job).phase)
  t.deepEqual([...new Set(working)], ['ended'])
})

test('a provider gets the files of its own pieces, and what they write comes back beside each other', async (t) => {
  const { write, begin, ended, output } = setUp(t)
  write({
    'in/a b.wav': 'one',
    'in/new\nline.wav': 'two',
    'main.sh': 'ls in; cat "$1"; cp "$1" "${1%.wav}.txt"; echo $1 > last'
  })
  await begin(['in/*.wav'], ['sh', 'main.sh', '{}'])
  t.like(await ended(), { done: 2, failed: 0 })
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), 'a b.wav\nonenew\nline.wav\ntwo')
  t.is(readFileSync(join(output, 'files/in/a b.txt'), 'utf8'), 'one')
  t.is(readFileSync(join(output, 'files/in/new\nline.txt'), 'utf8'), 'two')
  const second = readdirSync(join(output, 'files')).find((name) => name.startsWith('piece-')) ?? ''
  t.true(existsSync(join(output, 'files', second, 'last')), 'two pieces have written a file with this name')
})

test('lines of a file come on standard input, also a last one without an end', async (t) => {
  const { write, begin, ended, output } = setUp(t)
  write({ 'lines.txt': 'a\nb\nc\nd\ne' })
  await begin(['lines.txt'], ['python3', '-c', UPPER], { chunk: 2 })
  t.like(await ended(), { pieces: 3, done: 3 })
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), 'A\nB\nC\nD\nE\n')
})

test('a piece that fails is tried twice and set aside with its log, and the others are done', async (t) => {
  const { begin, ended, output } = setUp(t)
  await begin(['1..6'], ['sh', '-c', 'if [ $1 = 4 ]; then echo "no 4" >&2; exit 3; fi; echo $1', '_', '{}'])
  const view = await ended()
  t.like(view, { state: 'completed', done: 5, failed: 1 })
  t.deepEqual(view.failures, [{ piece: 4, input: '4', reason: 'exit code 3: no 4' }])
  t.is(readFileSync(join(output, 'failed/piece-4.log'), 'utf8'), 'no 4\n')
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), '1\n2\n3\n5\n6\n')
})

test('a piece that outlasts the time limit of two workers fails', async (t) => {
  const { begin, ended, node, output } = setUp(t)
  const starts = join(output, '..', 'starts')
  node.room = 1
  writeFileSync(starts, '')
  await begin(['1..1'], ['sh', '-c', `printf x >> ${starts}; while [ -e ${starts} ]; do sleep 1; done`, '{}'])
  for (const count of [1, 2]) {
    t.true(await until(() => statSync(starts).size === count, 120_000))
    for (const { job, phase } of node.jobs()) if (phase === 'running') node.end(job, 'term-over')
  }
  const { failed, failures } = await ended()
  t.is(failed, 1)
  t.regex(failures[0]?.reason ?? '', /raise --max-time/)
})

test('the same command again does only what is missing or has changed', async (t) => {
  const { write, begin, ended, output } = setUp(t)
  const runs = join(output, '..', 'runs')
  const command = ['sh', '-c', `cat "$1"; echo "$1" >> ${runs}; [ "$1" != c ]`, '_', '{}']
  write({ a: 'a1 ', b: 'b1 ', c: 'c1 ' })
  await begin(['a', 'b', 'c'], command)
  t.like(await ended(), { done: 2, failed: 1 })
  rmSync(runs)
  write({ b: 'b2 longer ', d: 'd1 ' })
  await begin(['a', 'b', 'c', 'd'], command)
  t.like(await ended(), { done: 3, failed: 1 })
  t.deepEqual([...new Set(readFileSync(runs, 'utf8').trim().split('\n'))].sort(), ['b', 'c', 'd'])
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), 'a1 b2 longer d1 ')
})

test('a map goes on after a restart of the node, with the jobs that it has', async (t) => {
  const stage = setUp(t)
  await stage.begin(['1..40'], ['sh', '-c', 'sleep 0.05; echo $1', '_', '{}'])
  await stage.until(({ done }) => done > 0)
  const jobs = stage.node.running
  await stage.maps.close()
  stage.maps = stage.open()
  await stage.maps.open()
  const { workers } = await stage.maps.view('test')
  t.true(jobs.every((job) => workers.some((worker) => worker.job === job)))
  t.like(await stage.ended(), { state: 'completed', done: 40 })
  t.is(
    readFileSync(join(stage.output, 'results.txt'), 'utf8'),
    Array.from({ length: 40 }, (_, at) => `${at + 1}\n`).join('')
  )
})

test('after a restart of the node, the pieces of a worker that reports late do not run again', async (t) => {
  const stage = setUp(t)
  const starts = join(stage.dir, '..', 'starts')
  const gate = join(stage.dir, '..', 'gate')
  const program = `echo $1 >> ${starts}; timeout 60 sh -c 'until [ -e ${gate} ]; do sleep 0.05; done'; echo $1`
  const started = (): string[] => (existsSync(starts) ? readFileSync(starts, 'utf8').trim().split('\n') : [])
  await stage.begin(['1..4'], ['sh', '-c', program, '_', '{}'])
  t.true(await until(() => started().length === 2, 20_000, 20), 'both workers run a piece')
  const running = started()
  const [late = ''] = stage.node.running
  await stage.maps.close()
  stage.node.away.add(late)
  writeFileSync(gate, '')
  stage.maps = stage.open()
  await stage.maps.open()
  await stage.until(({ done }) => done > 0)
  stage.node.away.delete(late)
  t.like(await stage.ended(), { state: 'completed', done: 4 })
  // The last pieces of a map may also be started elsewhere.
  t.deepEqual(
    started().filter((piece) => running.includes(piece)),
    running
  )
})

test('pieces of a lost job are done by others', async (t) => {
  const stage = setUp(t)
  await stage.begin(['1..40'], ['sh', '-c', 'sleep 0.05; echo $1', '_', '{}'])
  await stage.until(({ done }) => done > 0)
  stage.node.end(stage.node.running[0] ?? '', 'providerLost')
  t.like(await stage.ended(), { state: 'completed', done: 40, failed: 0 })
})

test('a program that fails for the first pieces ends the map', async (t) => {
  const { begin, ended } = setUp(t)
  await begin(['1..1000'], ['./missing', '{}'])
  const { state, reason, failures } = await ended()
  t.is(state, 'failed')
  t.regex(reason, /the first \d+ pieces all failed: fix the program/)
  t.regex(failures[0]?.reason ?? '', /exit code 127: .*missing cannot be started/)
})

test('inputs that are not there are named, and nothing begins', async (t) => {
  const { write, begin, maps } = setUp(t)
  write({ 'in/a': '' })
  for (const [input, message] of [
    ['on/*.wav', /no file matches 'on\/\*\.wav' in .+: check the pattern/],
    ['in', /'in' is a directory: pass its files, like 'in\/\*'/],
    ['in/b', /there is no file .+in\/b/],
    ['9..1', /9\.\.1 is a descending range: write 1\.\.9/]
  ] as const)
    await t.throwsAsync(async () => await begin([input], ['cat']), { message, code: 'ERR_MAP_INPUT' })
  t.deepEqual(await maps.list(), [])
})

test('a program that loops over swarm.pieces() is started once for each provider, and one bad piece costs no other', async (t) => {
  const { write, begin, ended, output } = setUp(t)
  const program = `
import os, swarm
with open(${JSON.stringify(join(output, '..', 'starts'))}, 'a') as starts:
    starts.write('x')
for piece in swarm.pieces():
    if 'bad' in piece.text:
        piece.failed('it is bad')
    else:
        piece.done({'lines': piece.lines, 'number': piece.number})
`
  write({ 'main.py': program, 'lines.txt': 'a\nb\nc\nbad\ne\nf\n' })
  await begin(['lines.txt'], ['python3', 'main.py'], { chunk: 2 })
  t.like(await ended(), { done: 2, failed: 1, failures: [{ piece: 2, reason: 'exit code 1: it is bad' }] })
  const results = readFileSync(join(output, 'results.txt'), 'utf8').trim().split('\n')
  t.deepEqual(
    results.map((line) => JSON.parse(line)),
    [
      { lines: ['a', 'b'], number: 1 },
      { lines: ['e', 'f'], number: 3 }
    ]
  )
  t.true(readFileSync(join(output, '..', 'starts'), 'utf8').length <= 3)
})

test('a map ends when it has cost what it may, and goes on with more', async (t) => {
  const { node, begin, ended } = setUp(t)
  // One credit in a second.
  node.priceMicro = 3_600_000_000
  const command = ['sh', '-c', 'sleep 0.3; echo $1', '_', '{}']
  await begin(['1..40'], command, { maxCostMicro: 8_000_000 })
  const first = await ended()
  t.like(first, { state: 'stopped', reason: /--max-cost/.test(first.reason) ? first.reason : 'about the cost' })
  t.true(first.done < 40 && first.spentMicro > 0, JSON.stringify(first))
  node.priceMicro = 0
  await begin(['1..40'], command, { maxCostMicro: 1e15 })
  t.like(await ended(), { state: 'completed', done: 40 })
})

test('files with one name from several folders, and one that is named twice, have a result each', async (t) => {
  const { write, begin, ended, output } = setUp(t)
  write({ 'one/a b.txt': '1', 'two/a b.txt': '2', '../elsewhere/a b.txt': '3' })
  await begin(
    ['one/a b.txt', 'two/a b.txt', '../elsewhere/a b.txt', 'one/a b.txt'],
    ['sh', '-c', 'cat "$1"; cp "$1" copy', '_', '{}']
  )
  t.like(await ended(), { done: 4, failed: 0 })
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), '1231')
  const copies = readdirSync(join(output, 'files'), { recursive: true, encoding: 'utf8' }).filter((name) =>
    name.endsWith('copy')
  )
  t.is(copies.length, 4)
})

test('as long as results cannot be stored, workers keep them, and the map says so', async (t) => {
  const { write, begin, until, ended, output } = setUp(t)
  write({ [join('..', 'results', 'files')]: 'a file where the folder should be' })
  await begin(['1..3'], ['sh', '-c', 'echo $1; echo $1 > "out $1"', '_', '{}'])
  const { note, done } = await until((view) => view.note !== '')
  t.regex(note, /results cannot be stored .+: free some space; the workers keep them until then/)
  t.true(done <= 3)
  rmSync(join(output, 'files'))
  t.like(await ended(), { state: 'completed', done: 3, note: '' })
  t.is(readFileSync(join(output, 'files/out 2'), 'utf8'), '2\n')
})

test('a program that writes nothing is done, and large outputs and files arrive whole', async (t) => {
  const { begin, ended, output } = setUp(t)
  await begin(['1..3'], ['sh', '-c', '[ $1 = 2 ] || head -c ${1}000000 /dev/zero | tee big-$1', '_', '{}'])
  t.like(await ended(), { done: 3, failed: 0 })
  t.is(statSync(join(output, 'results.txt')).size, 4_000_000)
  t.is(statSync(join(output, 'files/big-3')).size, 3_000_000)
  t.regex(readFileSync(join(output, 'pieces.csv'), 'utf8'), /\n2,2,done,provider-\d,[\d.]+,1,0,0,\n/)
})

test('with --check, results of a provider that others contradict are done anew elsewhere', async (t) => {
  const { node, begin, ended, output } = setUp(t)
  // Of two that differ, nobody knows who is wrong.
  node.room = 3
  // The job tells the providers apart.
  const program = 'sleep 0.1; case $PWD in *j-1) echo "wrong $$";; *) echo "right $1";; esac'
  await begin(['1..60'], ['sh', '-c', program, '_', '{}'], { check: { share: 0.5 } })
  const view = await ended()
  t.like(view, { state: 'completed', done: 60, failed: 0, wrongProviders: ['provider-1'] })
  t.true(view.checked > 0 && view.redone > 0)
  t.is(
    readFileSync(join(output, 'results.txt'), 'utf8'),
    Array.from({ length: 60 }, (_, at) => `right ${at + 1}\n`).join('')
  )
})

test('a map does not go on in another folder, where its earlier results would be missing', async (t) => {
  const { begin, ended, output } = setUp(t)
  await begin(['1..2'], ['echo', '{}'])
  await ended()
  const again = async (): Promise<unknown> => await begin(['1..3'], ['echo', '{}'], { output: `${output}-2` })
  await t.throwsAsync(again, { code: 'ERR_MAP_DIFFERS', message: /its results in .+results: pass that directory/ })
})

test('a map whose input has changed while the node was down says so, and the same command goes on with it', async (t) => {
  const stage = setUp(t)
  stage.write({ 'lines.txt': 'a\nb\nc\n' })
  const command = ['sh', '-c', 'sleep 0.3; cat']
  await stage.begin(['lines.txt'], command, { chunk: 1 })
  await stage.maps.close()
  stage.write({ 'lines.txt': 'a\nb\nc\nd\n' })
  stage.maps = stage.open()
  await stage.maps.open()
  const { state, reason } = await stage.maps.view('test')
  t.is(state, 'failed')
  t.regex(reason, /lines\.txt has changed since the map started: run the same command again/)
  await stage.begin(['lines.txt'], command, { chunk: 1 })
  t.like(await stage.ended(), { state: 'completed', done: 4 })
})

test('a map whose jobs cannot be submitted ends with the reason', async (t) => {
  const stage = setUp(t)
  stage.node.submit = async () => {
    throw new Error('requirements.txt names a package that does not exist')
  }
  await stage.begin(['1..3'], ['echo', '{}'])
  const { state, reason } = await stage.ended()
  t.is(state, 'failed')
  t.regex(reason, /names a package that does not exist/)
  await stage.maps.close()
})

test('a provider that claims pieces that it was not given changes nothing', async (t) => {
  const ids = Array.from({ length: 30 }, (_, at) => `${at + 10}-1`)
  const results = ids.map((piece, at) => ({ piece, number: at + 1, exit: 0, ms: 1, bytes: 0, inline: 0, files: [] }))
  const state = { worker: 'liar', waiting: ids, running: null, results }
  const { begin, ended, output } = setUp(t, ({ url = '' }, res) => {
    // It never answers what it was really given.
    if (!url.startsWith('/results')) res.end('ok')
    else if (url.endsWith('wait=0')) res.end(`${JSON.stringify(state)}\n`)
  })
  await begin(['1..40'], ['sh', '-c', 'echo $1', '_', '{}'])
  t.like(await ended(), { state: 'completed', done: 40 })
  const lines = Array.from({ length: 40 }, (_, at) => `${at + 1}\n`)
  t.is(readFileSync(join(output, 'results.txt'), 'utf8'), lines.join(''))
})

test('if the folder with the results is gone, the same command does what had written files once more', async (t) => {
  const { begin, ended, output } = setUp(t)
  const command = ['sh', '-c', 'echo $1; [ $1 = 1 ] || echo $1 > out-$1', '_', '{}']
  await begin(['1..3'], command)
  await ended()
  rmSync(output, { recursive: true })
  for (const again of ['removed', 'still there']) {
    await begin(['1..3'], command)
    t.like(await ended(), { state: 'completed', done: 3 }, again)
    t.deepEqual(readdirSync(join(output, 'files')).sort(), ['out-2', 'out-3'])
    t.is(readFileSync(join(output, 'results.txt'), 'utf8'), '1\n2\n3\n')
  }
})

test('a piece finds a place for its files, although another one has written into its folder', async (t) => {
  const { begin, ended, output } = setUp(t)
  // Pieces come back in any order, so each one writes into the folder of the other.
  const command = 'mkdir piece-1 piece-2; for file in out piece-1/out piece-2/out; do echo $1 > $file; done'
  await begin(['1..2'], ['sh', '-c', command, '_', '{}'])
  t.like(await ended(), { state: 'completed', done: 2 })
  const names = readdirSync(join(output, 'files'), { recursive: true, encoding: 'utf8' })
  t.is(names.filter((name) => name.endsWith('out')).length, 6)
})

test('jobs that go on after their map has ended with the node are stopped when it starts again', async (t) => {
  const stage = setUp(t)
  stage.node.isSlow = true
  await stage.begin(['1..3'], ['true'])
  await stage.ended()
  await stage.maps.close()
  t.true(stage.node.running.length > 0)
  stage.node.isSlow = false
  await stage.open().open()
  t.deepEqual(stage.node.running, [])
})

test('a map counts money apart from credits, and keeps its results when its limit gets another unit', async (t) => {
  const { node, begin, ended } = setUp(t)
  // One unit in a second.
  node.priceMicro = 3_600_000_000
  const command = ['sh', '-c', 'sleep 1; echo $1', '_', '{}']
  await begin(['1..400'], command, { maxCostMicro: 30_000_000 })
  const first = await ended()
  t.true(node.submitted.every((one) => one.needs.limitUnit === 'credits'))
  t.is(first.money, undefined)

  node.payment = { currency: 'USD' }
  const job = { needs: { ...needs, limitUnit: 'USD' }, command } as never
  t.true((await begin(['1..400'], command, { maxCostMicro: 8_000_000, job })).done >= first.done)
  const second = await ended()
  t.regex(second.reason, /--max-cost/)
  t.like(second, { spentMicro: first.spentMicro, money: [{ currency: 'USD' }] })
  await begin(['1..400'], command, { maxCostMicro: 1, job })
  t.true((await ended()).money![0]!.spentMicro > second.money![0]!.spentMicro)
})

test('--max-cost keeps a reserve for a billed grace period', async (t) => {
  const { node, begin, ended } = setUp(t)
  // One dollar in a second, so a single grace period costs more than the limit.
  node.priceMicro = 3_600_000_000
  node.payment = { currency: 'USD' }
  const command = ['sh', '-c', 'sleep 5', '_', '{}']
  const job = { needs: { ...needs, limitUnit: 'USD' }, times: { graceMs: 1_200_000 }, command } as never
  await begin(['1..2'], command, { maxCostMicro: 1_100_000_000, job })
  const { state, reason } = await ended()
  t.is(state, 'stopped')
  t.regex(reason, /--max-cost, including the reserve for --grace/)
})

test('a map is not paid for again when its price limit in a currency changes', async (t) => {
  const { node, begin, ended } = setUp(t)
  const command = ['echo', '{}']
  const jobAt = (maxPriceMicroPerGpuHour: number) =>
    ({ needs: { ...needs, maxPriceMicroPerGpuHour, limitUnit: 'USD' }, command }) as never
  await begin(['1..3'], command, { job: jobAt(500_000) })
  await ended()
  await begin(['1..3'], command, { job: jobAt(600_000) })
  t.like(await ended(), { state: 'completed', done: 3 })
  t.false(node.submitted.some((one) => one.needs.maxPriceMicroPerGpuHour === 600_000))
})

test('a worker that others wait for is returned between pieces, which costs no try', async (t) => {
  const { begin, until, ended, node, output, dir, write } = setUp(t)
  const rivals = [{ job: 'rival', nodes: 1, ageMs: 0, isOwn: false }]
  node.contestedLease = (job) => (job === 'j-1' ? { provider: job, inUse: 2, rivals } : undefined)
  const script = '[ -e "$0/hurry" ] || sleep 1; echo $1'
  await begin(['1..200'], ['sh', '-c', script, dir, '{}'])
  await until(() => node.views.get('j-1')?.phase === 'ended')
  write({ hurry: '' })
  t.like(await ended(), { state: 'completed', done: 200, failed: 0, warnings: [] })
  t.true(node.submitted[0]?.needs.divisible)
  const rows = readFileSync(join(output, 'pieces.csv'), 'utf8').trim().split('\n').slice(1)
  t.deepEqual([...new Set(rows.map((row) => row.split(',')[5]))], ['1'])
})

test('a worker that is returned finishes the piece that it runs, and gives back the next', async (t) => {
  const { begin, until, ended, node, dir, write } = setUp(t)
  const rivals = [{ job: 'rival', nodes: 1, ageMs: 0, isOwn: false }]
  node.contestedLease = (job) => (job === 'j-1' ? { provider: job, inUse: 2, rivals } : undefined)
  const script = 'echo $1 >> "$0/$(basename "$PWD")"; for i in $(seq 600); do [ -e "$0/go" ] && break; sleep 0.1; done'
  node.room = 1
  await begin(['1..4'], ['sh', '-c', script, dir, '{}'])
  const inbox = join(dir, '../j-1/.swarm-map')
  await until(() => existsSync(join(dir, 'j-1')) && !readdirSync(inbox).some((name) => name.startsWith('1-')))
  write({ go: '' })
  t.like(await ended(), { state: 'completed', done: 4, failed: 0 })
  t.is(readFileSync(join(dir, 'j-1'), 'utf8'), '1\n')
})

test('the pieces of an unattested worker go to another, even if its provider ignores the stop', async (t) => {
  const { begin, until, ended, node, dir, write } = setUp(t)
  const script = 'echo $1 >> "$0/$(basename "$PWD")"; for i in $(seq 600); do [ -e "$0/go" ] && break; sleep 0.1; done'
  await begin(['1..20'], ['sh', '-c', script, dir, '{}'])
  await until(() => existsSync(join(dir, 'j-1')))
  node.stop = async (job) => (job === 'j-1' ? undefined : node.end(job, 'stopped'))
  node.unattested.add('j-1')
  write({ go: '' })
  await until(({ done }) => done === 20)
  node.end('j-1', 'stopped')
  t.like(await ended(), { state: 'completed', failed: 0 })
  t.true(readFileSync(join(dir, 'j-1'), 'utf8').trim().split('\n').length <= 2, 'only the pieces that it had')
})
