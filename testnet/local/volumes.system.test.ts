/** Volumes through real nodes. */
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { responseJson } from '../../node/app/http/client.ts'
import { TIMEOUT_MS } from './_running.ts'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { until } from './process.ts'

let stage: Stage

test.before(async () => {
  const env = () => ({ SWARM_VOLUME_MIB: '2' })
  if (!NEEDS.includes(':')) stage = await Stage.up({ providers: 2, requesters: 1, seed: 75, env })
})
test.afterEach.always(async () => await (stage as Stage | undefined)?.cleanUp())
test.after.always(async () => await (stage as Stage | undefined)?.down())

async function run(flags: string[], script: string, from = stage.requester) {
  const output = stage.output()
  const common = ['--ray', 'none', '--memory', '300MB', '-C', stage.folder(''), '-o', output]
  return { ...(await stage.swarm(from, 'run', ...common, ...flags, '--', 'sh', '-ec', script)), output }
}

async function copiesOf(name: string) {
  const { volumes } = await responseJson(stage.testnet.client(stage.requester).volumes.$get())
  return volumes.filter((volume) => volume.name === name)
}

it(`${NEEDS} later jobs go where the volume is and own its files, which are no results`, async (t) => {
  const flags = ['--volume', 'tokens:out/kept']
  const first = await run(flags, 'umask 077; echo one > out/kept/lines; ln -s kept/lines out/result')
  t.regex(first.stderr, /volume tokens: empty on/)
  t.deepEqual([globSync(`${first.output}/**/result`).length, globSync(`${first.output}/**/kept`)], [1, []])
  t.is(readFileSync(globSync(`${first.output}/**/result`)[0]!, 'utf8'), 'one\n')
  const second = await run(flags, 'echo two >> out/kept/lines; echo $(cat out/kept/lines) $SWARM_VOLUMES.')
  t.regex(second.stderr, /volume tokens: [\d.]+ kB on/)
  t.regex(second.stdout, /one two \./)
  t.is((await copiesOf('tokens')).length, 1)
  t.is((await stage.swarm(stage.requester, 'volume', 'remove', 'tokens')).code, 0)
  t.deepEqual(await copiesOf('tokens'), [])
})

it(`${NEEDS} ~/.cache is kept on her own machine, and not on a stranger's`, async (t) => {
  const script = 'mkdir -p ~/.cache; echo x >> ~/.cache/runs; echo runs=$(wc -l < ~/.cache/runs)'
  const own = async (...flags: string[]) => (await run(['--only', 'mine', ...flags], script, stage.providers[0])).stdout
  t.regex(await own(), /runs=1/)
  t.regex(await own('--setup', 'test ! -e ~/.cache/runs'), /runs=2/)
  // Even a build that fails fills uv's cache.
  const project = stage.folder('')
  const system = '[build-system]\nrequires = []\nbuild-backend = "main"\nbackend-path = ["."]\n'
  writeFileSync(join(project, 'pyproject.toml'), `[project]\nname = "mine"\nversion = "1"\n${system}`)
  t.regex(await own('--no-strict', '-C', project), /runs=3/)
  t.regex(await own('--volume', 'none'), /runs=1/)
  t.regex((await run([], script)).stdout, /runs=1/)
  t.deepEqual(await copiesOf('home-cache'), [])
})

it(`${NEEDS} each member has a copy, which --forget deletes`, async (t) => {
  const flags = ['--nodes', '2', '--per-node', '--volume', 'shards:/mnt/shards']
  await run(flags, 'touch /mnt/shards/secret')
  t.is((await copiesOf('shards')).length, 2)
  t.is((await run([...flags, '--forget'], 'cat /mnt/shards/secret')).code, 0)
  const left = () => stage.providers.flatMap(({ dataDir }) => globSync(`${dataDir}/volumes/**/secret`))
  await until('the files to be deleted', () => left().length === 0 || undefined, TIMEOUT_MS)
})

it(`${NEEDS} a volume over the quota is not kept, and one cannot hide the upload`, async (t) => {
  const large = await run(['--volume', 'large:/v'], 'head -c 3000000 /dev/urandom > /v/file')
  t.is(large.code, 0)
  t.regex(large.stdout + large.stderr, /volume large is not kept: .* quota of 2 MiB/)
  t.deepEqual(await copiesOf('large'), [])
  const hiding = await run(['--volume', 'v:main.py'], 'true')
  t.not(hiding.code, 0)
  t.regex(hiding.stderr, /volume v cannot be mounted at main.py/)
})
