/** Which files of an upload count as having a secret. Swarm's own formats come from the code that writes them. */
import { generateKeyPairSync, randomBytes } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { writeProjectKey } from '../../core/config/project-key.ts'
import { CODE_FOLDER } from '../../core/installation.ts'
import type { TokenFormat } from '../../core/text/token-formats.ts'
import { packDirectory } from '../../files/archive/pack.ts'
import { secretsIn } from '../../files/archive/secret-search.ts'
import { scratch } from '../../files/data/_sets.ts'
import { searchArchive, searchPaths } from '../../files/secrets/find.ts'
import { unallowedSecrets } from '../../files/secrets/judge.ts'
import { createIdentity, loadOrCreateIdentity } from '../../network/p2p/identity.ts'
import { sealInvitation } from '../invitations/invitation.ts'
import { newRecoveryKey } from '../members/recovery-key.ts'
import { encodeFriendInvitation } from '../people/friend-text.ts'
import { writeToken } from '../tokens/token.ts'

const word = (length: number): string => 'Qm7vK2pZ'.repeat(12).slice(0, length)
const jwt = (claims: object): string =>
  [{ alg: 'HS256' }, claims].map((part) => `${Buffer.from(JSON.stringify(part)).toString('base64url')}.`).join('') +
  word(43)
const login = (password: string): string => ['https://anna:', password, '@lab.invalid/simple'].join('')
const { peer, sign, privateKey } = createIdentity()
const invitation = { network: 'swarm', peer, addrs: [], key: randomBytes(12).toString('base64url') }
const PEM = String(generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }))
const TOKEN = `hf_${word(34)}`

const SAMPLES: Record<TokenFormat, string[]> = {
  huggingFace: [TOKEN, `hf_oauth_${word(30)}`, `hf_oauth_${jwt({})}`],
  openAi: [`sk-${word(48)}`],
  openAiProjectOrAnthropic: [`sk-ant-api03-${word(9)}_${word(80)}`],
  gitHubClassic: [`ghp_${word(36)}`],
  gitHubApp: [`gho_${word(36)}`, `ghs_123456_${jwt({})}`],
  gitHubFineGrained: [`github_pat_${word(22)}_${word(59)}`],
  gitLab: [`glpat-${word(20)}`],
  slack: [`xoxb-2048-4096-${word(24)}`],
  aws: [`AKIA${word(16).toUpperCase()}`],
  google: [`AIza${word(35)}`],
  gemini: [`AQ.Ab8${word(47)}`],
  wandb: [`wandb_v1_${word(27)}_${word(49)}`],
  wandbLogin: [`wandb.login(key="${'c0ffee42'.repeat(5)}")`],
  jsonWebToken: [jwt({ sub: 'anna' })],
  privateKey: [PEM],
  urlPassword: [login(word(10)), `https://${word(40)}@lab.invalid`],
  nodeKey: [Buffer.concat([Buffer.from('08011240', 'hex'), privateKey.raw]).toString('base64')],
  recoveryKey: [newRecoveryKey()],
  joinToken: [writeToken(invitation)],
  invitation: [encodeFriendInvitation(invitation), encodeFriendInvitation({ ...invitation, secret: randomBytes(32) })],
  serviceInvitation: [sealInvitation({ ...invitation, service: 'chat' }, sign)],
  projectKey: [writeProjectKey({ seed: word(43), grant: '', signature: word(86), network: 'swarm', machines: [] })],
  apiToken: [`swarm-api-${word(43)}`],
  serviceKey: [`swarm-${word(32)}`]
}

const ENCODINGS: Record<string, (text: string) => Buffer> = {
  alone: (text) => Buffer.from(text),
  script: (text) => Buffer.from(`import os\nKEY = '${text}'\nprint(1)\n`),
  notebook: (text) => Buffer.from(JSON.stringify({ cells: [{ outputs: [`key:\n${text}\n`] }] })),
  'after an image': (text) => Buffer.from(`${`${word(30)}+`.repeat(99)}/${text}`),
  'Latin-1': (text) => Buffer.from(`# für mich\n${text}`, 'latin1'),
  'UTF-16': (text) => Buffer.from(`\uFEFF${'секрет '.repeat(99)}${text}`, 'utf16le'),
  'UTF-16 BE without a mark': (text) => Buffer.from(text, 'utf16le').swap16(),
  'appended UTF-16': (text) => Buffer.concat([Buffer.from('a line\n'.repeat(999)), Buffer.from(text, 'utf16le')])
}

for (const [format, samples] of Object.entries(SAMPLES))
  test(`the format ${format} is found in every encoding`, (t) => {
    for (const sample of samples)
      for (const [name, encode] of Object.entries(ENCODINGS))
        t.true(secretsIn(encode(sample))?.formats.includes(format as TokenFormat), `${name}: ${sample}`)
  })

test('examples, placeholders and data are no finding', (t) => {
  const passwords = [
    `\${TOKEN}`,
    '$token',
    '$(TOKEN)',
    '{{token}}',
    '%(pw)s',
    '%TOKEN%',
    '<token>',
    '******',
    'YOUR_TOKEN'
  ]
  for (const text of [
    'AKIAIOSFODNN7EXAMPLE',
    'ghp_16C7e42F292c6912E7710c838347Ae178B4a',
    `hf_${'x'.repeat(34)}`,
    jwt({ sub: '1234567890', name: 'John Doe' }),
    jwt({ exp: 1_600_000_000 }),
    'AKIAGLLVAKIAGLLVAKIA',
    `https://bucket.invalid/a?X-Amz-Credential=${SAMPLES.aws[0]}%2F20260101`,
    'if line == "-----BEGIN PRIVATE KEY-----": parse_the_key_that_follows_in_the_next_lines_of_this_file()',
    `task-${word(30)} swarm-results-of-the-second-long-run`,
    'postgres://postgres:postgres@db ["http://a:80","b@c"] ssh://git@a/b',
    ...passwords.map(login)
  ])
    t.is(secretsIn(Buffer.from(text)), undefined, text)
})

async function project(t: ExecutionContext, files: Record<string, string | Buffer>): Promise<string> {
  const dir = await scratch(t)
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, path)), { recursive: true })
    writeFileSync(join(dir, path), content)
  }
  return dir
}

async function refused(t: ExecutionContext, dir: string): Promise<string[]> {
  const { secrets = [] } = await packDirectory(dir, { into: await scratch(t) })
  return (await unallowedSecrets(secrets, [dir], new Set())).map(({ file }) => file)
}

test('the packer, an archive and single files give the same findings, in text of any size', async (t) => {
  const keyFile = join(await scratch(t), 'key')
  loadOrCreateIdentity(keyFile)
  const dir = await project(t, {
    'across-chunks.log': `${'ab \n'.repeat(2 ** 19 - 2)}${TOKEN}\n`,
    'binary.bin': Buffer.concat([Buffer.alloc(64, 1), Buffer.from(` ${TOKEN}`)]),
    'copied-identity': readFileSync(keyFile),
    ...Object.fromEntries(Array.from({ length: 2100 }, (_, at) => [`many/${at}.py`, 'pass'])),
    'z/node_modules/last.js': TOKEN
  })
  const { file: archive, secrets: packed = [] } = await packDirectory(dir, { into: await scratch(t) })
  const names = ['across-chunks.log', 'copied-identity', 'z/node_modules/last.js']
  for (const [root, findings] of [
    [dir, packed],
    [dir, await searchPaths([dir])],
    [archive, await searchArchive(archive)]
  ] as const)
    t.deepEqual(findings.map(({ file }) => file.slice(root.length + 1)).toSorted(), names)
})

test('only a line of .swarmignore that names the file sends it', async (t) => {
  const files = { 'a.py': TOKEN, 'data/b.py': TOKEN, 'lib/c.py': TOKEN }
  const all = Object.keys(files)
  for (const [ignoreFiles, expected] of [
    [{ '.gitignore': '!a.py', '.swarmignore': '!*.py\n!data/' }, all],
    [{ '.swarmignore': '!a.py\n!data/b.py', 'lib/.swarmignore': '!c.py' }, []],
    [{ '.swarmignore': 'a.py\n!/b.py' }, all.slice(1)]
  ] as const)
    t.deepEqual(await refused(t, await project(t, { ...files, ...ignoreFiles })), [...expected])
})

test('tests and manuals may have what anybody can make, but no token of a service', async (t) => {
  const url = login(word(10))
  const files = { 'README.md': url, 'tests/tls.py': PEM, 'db_test.go': url, 'notes.md': PEM, 'tests/hub.py': TOKEN }
  t.deepEqual(await refused(t, await project(t, files)), ['notes.md', 'tests/hub.py'])
})

test("Swarm's own programs and examples have no finding", async (t) => {
  const dirs = ['testnet/examples', 'node/python', 'node/app/engines', 'docs'].map((dir) => join(CODE_FOLDER, dir))
  t.deepEqual(await unallowedSecrets(await searchPaths(dirs), dirs, new Set()), [])
})
