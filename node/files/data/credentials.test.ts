import { symlinkSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { selectEntries } from '../archive/select.ts'
import { library, scratch, writeSet } from './_sets.ts'
import { leftOutOfSet, scan } from './scan.ts'

const KEY = '-----BEGIN OPENSSH PRIVATE KEY-----\nAAAA\n'
const SECRET = {
  '.ssh/id_ed25519': KEY,
  '.aws/credentials': 'x',
  '.config/gcloud/legacy/adc.json': 'x',
  '.docker/config.json': 'x',
  '.cache/huggingface/token': 'x',
  'sub/.netrc': 'x',
  'sub/.env.local': 'x',
  'sub/server.pem': KEY,
  'prod.env': 'LR=0.1\nexport HF_TOKEN="hf_abc"\n',
  'sub/credentials.json': 'x',
  'lab-0123456789ab.json': JSON.stringify({ private_key: KEY })
}
const HARMLESS = {
  'a.py': 'x',
  '.env.example': 'x',
  'ca.pem': '-----BEGIN CERTIFICATE-----',
  'train.env': 'MAX_TOKENS=512\nTOKENIZER=gpt2\nHF_TOKEN=\n',
  'answers.key': 'abc',
  'id_map.csv': '1,2',
  'config.json': '{}',
  'sub/token': 'x',
  'sub/keypoints.json': '[]'
}

/** The files that go along, as a working directory and as a data set. */
async function uploads(dir: string): Promise<Array<{ files: string[]; leftOut: string[] }>> {
  const { entries, leftOut } = await selectEntries(dir, { maxEntries: 100 })
  const files = entries.filter(({ type }) => type === 'file').map(({ path }) => path)
  const inSet = (await scan(dir)).map(({ path }) => path)
  return [
    { files: files.sort(), leftOut },
    { files: inSet.sort(), leftOut: await leftOutOfSet(dir) }
  ]
}

test('credential files are left out and reported, whatever broad patterns an ignore file has', async (t) => {
  const plain = { ...HARMLESS, '.swarmignore': '!*\n!*.json\n!sub/\n' }
  for (const { files, leftOut } of await uploads(await writeSet(await scratch(t), { ...SECRET, ...plain }))) {
    t.deepEqual(files, Object.keys(plain).sort())
    t.deepEqual(leftOut.map((line) => line.split(':', 1)[0]).sort(), Object.keys(SECRET).sort())
  }
})

test('the line that the report suggests uploads the file', async (t) => {
  const dir = await writeSet(await scratch(t), { ...SECRET, ...HARMLESS })
  const lines = (await leftOutOfSet(dir)).map((line) => /!\S+/.exec(line)?.[0])
  await writeSet(dir, { '.swarmignore': `\ufeff${lines.join('\u200b\r\n')}` })
  for (const { files, leftOut } of await uploads(dir)) {
    t.deepEqual(files, ['.swarmignore', ...Object.keys({ ...SECRET, ...HARMLESS })].sort())
    t.deepEqual(leftOut, [])
  }
})

test('a Git config stays out of a data set if a remote has a token in place of a user name', async (t) => {
  const remote = (user: string): string => `[remote "origin"]\n\turl = https://${user}@git.example/lab/corpus.git\n`
  const dir = await writeSet(await scratch(t), {
    'classic/.git/config': remote(`ghp_${'a1'.repeat(18)}`),
    'fine/.git/config': remote(`github_pat_${'a1'.repeat(41)}`),
    'named/.git/config': remote('ada')
  })
  const paths = (await scan(dir)).map(({ path }) => path)
  t.deepEqual(paths, ['named/.git/config'])
  t.is((await leftOutOfSet(dir)).length, 2)
})

test('hashing a data set names the credential files that it leaves out', async (t) => {
  const dir = await writeSet(await scratch(t), { 'a.csv': '1', '.env': 'x', 'sub/.netrc': 'x' })
  const sets = await library(t)
  await sets.hash(dir)
  t.deepEqual(
    sets.leftOutOf(dir)?.map((note) => note.split(':')[0]),
    ['.env', 'sub/.netrc']
  )
})

test('links do not hide credential files in a data set; named ones and results of jobs are whole', async (t) => {
  const home = await writeSet(await scratch(t), { ...SECRET, 'set/a.csv': '1', 'set/.env': 'x' })
  symlinkSync(join(home, '.aws'), join(home, 'set/cloud'))
  symlinkSync(join(home, '.ssh/id_ed25519'), join(home, 'set/b.csv'))
  const paths = async (path: string, isResult = false): Promise<string[]> =>
    (await scan(join(home, path), false, isResult)).map((file) => file.path)
  t.deepEqual(await paths('set'), ['a.csv'])
  t.is((await leftOutOfSet(join(home, 'set'))).length, 3)
  await writeSet(home, { 'swarm-results/keys/key.pem': KEY })
  t.deepEqual(await paths('swarm-results/keys'), ['key.pem'])
  t.deepEqual(await paths('.aws'), ['credentials'])
  t.deepEqual(await paths('sub/.netrc'), ['.netrc'])
  t.deepEqual(await paths('sub', true), ['.env.local', '.netrc', 'credentials.json', 'server.pem'])
  t.deepEqual((await selectEntries(join(home, '.aws'), { maxEntries: 9 })).entries, [])
})
