import { execFileSync } from 'node:child_process'
import {
  appendFileSync,
  chmodSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  utimesSync,
  writeFileSync
} from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { RESULT_MARK } from '../../../files/archive/git-ignored.ts'
import { openStore } from '../../../core/store/store.ts'
import { digestOfContent } from '../../../files/archive/content-digest.ts'
import { packDirectory } from '../../../files/archive/pack.ts'
import { unpackArchive } from '../../../files/archive/unpack.ts'
import { DataError, DataErrorCode } from '../../../files/data/errors.ts'
import type { Migration } from '../../../jobs/migrations/migration.ts'
import { convertWorkloads } from '../../../jobs/migrations/workloads.ts'
import { identityOf } from '../../base/reruns/identity.ts'
import { needs, setUp } from '../_maps.ts'
import type { MapSubmission } from '../maps.ts'

const COPY = ['sh', '-c', 'echo $1; echo $1 > $1.out', '_', '{}']
const read = (...path: string[]): string => readFileSync(join(...path), 'utf8')

test('the same program for other inputs, and another map in the same folder, move earlier results aside', async (t) => {
  const { begin, ended, output, maps } = setUp(t)
  await begin(['january'], COPY)
  await ended()
  await begin(['february'], COPY)
  t.regex((await ended()).warnings?.join() ?? '', /were moved to .+earlier-1/)
  await maps.remove('test')
  await begin(['march'], COPY)
  await ended()
  for (const [folder, month] of Object.entries({ 'earlier-1': 'january', 'earlier-2': 'february', '': 'march' })) {
    t.is(read(output, folder, 'results.txt'), `${month}\n`)
    t.deepEqual(readdirSync(join(output, folder, 'files')), [`${month}.out`])
  }
})

test('in the default folder, results for other arguments are kept beside it, and the same pattern in another folder is other work', async (t) => {
  const { begin, ended, dir, write } = setUp(t)
  const output = join(dir, 'swarm-results', 'test')
  write({ '../one/a': '1', '../two/a': '2' })
  for (const [folder, word] of [
    ['one', 'x'],
    ['two', 'x'],
    ['two', 'y']
  ] as const) {
    await begin(['*'], ['sh', '-c', `cat; echo ${word}`], { output, from: join(dir, '..', folder) })
    await ended()
  }
  const results = ['.earlier-1', '.earlier-2', ''].map((end) => read(`${output}${end}`, 'results.txt'))
  t.deepEqual(results, ['1x\n', '2x\n', '2y\n'])
})

test("an output directory with the user's files is named as left out of the upload", async (t) => {
  const { begin, ended, dir, write, maps } = setUp(t)
  write({ 'data/words.txt': 'mine', 'marked/.gitignore': RESULT_MARK, 'ignored/.gitignore': '*\n' })
  const notes = {
    data: /^data\/: it is the output/,
    marked: /^$/,
    ignored: /^ignored\/: it is the output/,
    fresh: /^ignored\/files\/.*listed in ignored\/\.gitignore[^:]*$/
  }
  for (const [folder, expected] of Object.entries(notes)) {
    const { leftOut = [] } = await begin(['a'], COPY, { output: join(dir, folder) })
    t.regex(leftOut.join(), expected)
    await ended()
    await maps.remove('test')
  }
})

test('files of the user stay: a results.txt refuses the map, and the file of a piece takes another name', async (t) => {
  const { begin, ended, output, write, maps } = setUp(t)
  write({ '../results/results.txt': 'mine', '../results/files/a.out': 'mine too' })
  await t.throwsAsync(begin(['a'], COPY), {
    code: 'ERR_MAP_DIFFERS',
    message: /results\.txt was not written by this map/
  })
  t.deepEqual([read(output, 'results.txt'), await maps.list()], ['mine', []])
  rmSync(join(output, 'results.txt'))
  await begin(['a'], COPY)
  t.regex((await ended()).warnings?.join() ?? '', /a\.out was not written by this map and was left in place/)
  t.deepEqual([read(output, 'files/a.out'), read(output, 'files/piece-1/a.out')], ['mine too', 'a\n'])
})

test('a map starts no worker with a data set that has changed since it began, and is not resumed with it', async (t) => {
  const { begin, ended, node, maps } = setUp(t)
  const changed = new DataError(DataErrorCode.changed, 'dataset model: weights.bin was changed')
  const pinFiles = async ({ listing }: { listing?: string }) =>
    listing === undefined ? 'old' : Promise.reject(changed)
  Object.assign(node.data, { pinFiles })
  const submit = node.submit.bind(node)
  node.submit = async (job) => (await pinFiles(job.data?.[0] as never), await submit(job))
  const job = {
    needs: { termMs: 86_400_000, nodes: 1, maxPriceMicroPerGpuHour: 0 },
    command: COPY,
    data: [{ name: 'model' }]
  }
  await begin(['a'], [], { job: job as unknown as MapSubmission['job'] })
  const message = /^dataset model: weights.bin was changed/
  t.regex((await ended()).reason, message)
  await t.throwsAsync(maps.resume('test'), { message })
  t.deepEqual(node.submitted, [])
})

test('a map of 0.3.0 goes on with its files, and a later run moves them aside, since they may have been edited', async (t) => {
  const { begin, ended, output, maps, dir } = setUp(t)
  const runs = join(dir, '..', 'runs')
  const command = ['sh', '-c', `echo $1; echo $1 > $1.out; echo $1 >> ${runs}`, '_', '{}']
  await begin(['a', 'b'], command)
  await ended()
  await maps.get('test')?.left
  // 0.3.0 has no record of written files, no owners in its journal, and no identity.
  const folder = join(dir, '..', 'data', 'maps', 'test')
  rmSync(join(folder, 'written'))
  writeFileSync(join(folder, 'journal'), read(folder, 'journal').replaceAll(/,"[0-9a-f-]{36}"/g, ''))
  const { identity: _, ...setup } = JSON.parse(read(folder, 'map.json'))
  writeFileSync(join(folder, 'map.json'), JSON.stringify(setup))
  const dataDir = join(dir, '..', 'data')
  const store = await openStore({ dir: dataDir })
  t.teardown(async () => await store.close())
  await convertWorkloads({ dataDir, store, wallMs: Date.now() } as Migration)
  rmSync(runs)
  appendFileSync(join(output, 'files', 'b.out'), 'edited')
  await maps.resume('test')
  t.like(await ended(), { state: 'completed', done: 2 })
  t.deepEqual([existsSync(runs), read(output, 'results.txt')], [false, 'a\nb\n'])
  await begin(['a'], command)
  await ended()
  t.deepEqual(readdirSync(join(output, 'files')), ['a.out'])
  t.is(read(output, 'earlier-2', 'files', 'b.out'), 'b\nedited')
})

test('a map that ran with the worker of another release repeats no piece, until its program changes', async (t) => {
  const { begin, ended, maps, dir, write } = setUp(t)
  const runs = join(dir, '..', 'runs')
  const script = `echo $1 >> ${runs}`
  const run = async (...inputs: string[]): Promise<string[]> => {
    await begin(inputs, ['sh', 'main.sh', '{}'])
    t.like(await ended(), { state: 'completed', warnings: [] })
    await maps.get('test')?.left
    return read(runs).trim().split('\n').sort()
  }
  write({ 'main.sh': script })
  await run('a')

  const folder = join(dir, '..', 'data', 'maps', 'test')
  const archive = join(folder, 'program.tar.zst')
  const unpacked = join(dir, '..', 'unpacked')
  await unpackArchive(archive, unpacked)
  appendFileSync(join(unpacked, '_swarm_map_program.py'), '# Another release.\n')
  rmSync(join(unpacked, 'main.sh'))
  const packed = await packDirectory(dir, { into: join(dir, '..', 'packed'), alsoFrom: [unpacked] })
  renameSync(packed.file, archive)
  const setup = JSON.parse(read(folder, 'map.json'))
  const identity = identityOf({ job: setup.job, env: {}, code: await digestOfContent(archive) }, [true, []])
  t.not(identity, setup.identity)
  writeFileSync(join(folder, 'map.json'), JSON.stringify({ ...setup, identity }))

  t.deepEqual(await run('a', 'b'), ['a', 'b'])
  t.deepEqual(await run('a', 'b', 'c'), ['a', 'b', 'c'])
  write({ 'main.sh': `${script} # changed` })
  t.deepEqual(await run('a'), ['a', 'a', 'b', 'c'])
})

test('an input keeps its executable bit, and its piece runs again if that changes', async (t) => {
  const { begin, ended, dir, output, write } = setUp(t)
  write({ 'in/a': '', 'in/b': '' })
  for (const [mode, expected] of [
    [0o644, 'yes\nno\n'],
    [0o755, 'yes\nyes\n']
  ] as const) {
    chmodSync(join(dir, 'in/b'), mode)
    await begin(['in/*'], ['sh', '-c', 'test -x $1 && echo yes || echo no', '_', '{}'])
    await ended()
    t.is(read(output, 'results.txt'), expected)
  }
})

test('an input keeps its modification time, and a new time alone does not repeat its piece', async (t) => {
  const { begin, ended, dir, output, write } = setUp(t)
  const script = 'stat -c %y $1; gzip -c $1 | cksum'
  const locally = (name: string): string => execFileSync('sh', ['-c', script, '_', name], { cwd: dir }).toString()
  const mapped = async (): Promise<string> => {
    await begin(['in/*'], ['sh', '-c', script, '_', '{}'])
    await ended()
    return read(output, 'results.txt')
  }
  write({ 'in/a': 'old', 'in/b': 'new' })
  utimesSync(join(dir, 'in/a'), 1e9, 1e9)
  const first = locally('in/a')
  t.is(await mapped(), first + locally('in/b'))
  utimesSync(join(dir, 'in/a'), 2e9, 2e9)
  write({ 'in/b': 'edited' })
  t.is(await mapped(), first + locally('in/b'))
})

test('a map names the edited Python files for which it does not run again', async (t) => {
  const { begin, ended, write } = setUp(t)
  const warnings = async (): Promise<string> => {
    await begin(['in/*'], ['python3', 'main.py', '{}'])
    return (await ended()).warnings?.join() ?? ''
  }
  write({ 'in/a': '', 'main.py': 'print(1)', 'plot.py': '' })
  t.is(await warnings(), '')
  write({ 'plot.py': 'x = 1' })
  t.regex(await warnings(), /^the map is not repeated .*: plot\.py\. .* swarm map remove /)
  t.is(await warnings(), '')
})

test('a map whose results lie beside its inputs takes none of them for inputs', async (t) => {
  const { begin, ended, dir, write } = setUp(t)
  write({ a: '' })
  await begin(['**/*'], COPY, { output: dir })
  await ended()
  write({ 'earlier-1/files/a.out': '', 'failed/piece-1.log': '' })
  await begin(['**/*'], COPY, { output: dir })
  t.like(await ended(), { state: 'completed', pieces: 1 })
  t.is(read(dir, 'results.txt'), 'a\n')
})

test('pieces see the modification times of the working directory, and a new time alone repeats nothing', async (t) => {
  const { write, begin, ended, dir, output } = setUp(t)
  write({ 'model/weights': '1' })
  for (const time of [1e9, 1.5e9]) {
    for (const path of ['model/weights', 'model']) utimesSync(join(dir, path), time, time)
    await begin(['word'], ['stat', '-c', '%Y', 'model', 'model/weights'])
    t.is((await ended()).state, 'completed')
    t.is(read(output, 'results.txt'), '1000000000\n1000000000\n')
  }
})

test('a module that only an input names is part of the program', async (t) => {
  const { begin, ended, output, write } = setUp(t)
  const run = async (files: Record<string, string>): Promise<string> => {
    write(files)
    await begin(['configs/*.json'], ['python3', 'train.py', '{}'])
    await ended()
    return read(output, 'results.txt')
  }
  // It stands for a library that imports what a configuration names, as Hydra does.
  const train = `import json, logging.config, sys
print(logging.config.BaseConfigurator({}).resolve(json.load(open(sys.argv[1]))['_target_']))`
  const config = '{"_target_": "models.net.SIZE"}'
  t.is(await run({ 'train.py': train, 'configs/a.json': config, 'models/net.py': 'SIZE = 1' }), '1\n')
  t.is(await run({ 'models/net.py': 'SIZE = 22' }), '22\n')
})

test("a rerun keeps the image's variant only if the map has results", async (t) => {
  const { begin, ended, node } = setUp(t)
  const kept: string[] = []
  const pinImage = async (_image: string, _job: object, earlier = '') => (kept.push(earlier), 'variant')
  Object.assign(node, { pinImage })
  for (const command of [['false'], COPY, COPY]) {
    const job = { needs: { termMs: 86_400_000, nodes: 1, maxPriceMicroPerGpuHour: 0 }, command, image: 'python' }
    await begin(['a'], [], { job: job as unknown as MapSubmission['job'] })
    await ended()
  }
  t.deepEqual(kept, ['', '', 'variant'])
})

for (const [what, fields] of Object.entries({
  'a named volume': { needs, volume: ['models:/models'] },
  egress: { needs: { ...needs, egress: 'internet' } }
}))
  test(`a map with ${what} resumes until it is finished, and then runs again`, async (t) => {
    const { begin, ended, dir, output, write } = setUp(t)
    const command = ['sh', '-c', `cat ${join(dir, '..', 'model')}-$1`, '_', '{}']
    const run = async (models: Record<string, string>): Promise<string> => {
      write(models)
      await begin(['a', 'b'], command, { job: { ...fields, command } as MapSubmission['job'] })
      await ended()
      return read(output, 'results.txt')
    }
    await run({ '../model-a': 'old\n' })
    t.is(await run({ '../model-a': 'new\n', '../model-b': 'new\n' }), 'old\nnew\n')
    t.is(await run({}), 'new\nnew\n')
    t.is(read(output, 'earlier-1', 'results.txt'), 'old\nnew\n')
  })

test('a finished map runs again once a model that it loaded has a new commit', async (t) => {
  const { begin, ended, write, output } = setUp(t)
  const run = async (commit?: string): Promise<string> => {
    if (commit !== undefined) write({ '../data/maps/test/hub-pins.json': JSON.stringify({ 'a/b@main': commit }) })
    await begin(['a'], ['sh', '-c', 'date +%N'])
    await ended()
    return read(output, 'results.txt')
  }
  const first = await run()
  t.is(await run('c0'.repeat(20)), first)
  t.not(await run('old'), first)
})
