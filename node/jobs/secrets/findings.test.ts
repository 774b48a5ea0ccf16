/** Which files of an upload count as having a secret. Swarm's own formats come from the code that writes them. */
import { generateKeyPairSync, randomBytes } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { deflateSync } from 'node:zlib'
import test, { type ExecutionContext } from 'ava'
import { writeProjectKey } from '../../core/config/project-key.ts'
import { CODE_FOLDER } from '../../core/installation.ts'
import type { TokenFormat } from '../../core/text/token-formats.ts'
import { packDirectory } from '../../files/archive/pack.ts'
import { SecretSearch, secretsIn, secretsOfCall } from '../../files/archive/secret-search.ts'
import { scratch } from '../../files/data/_sets.ts'
import { searchArchive, searchPaths } from '../../files/secrets/find.ts'
import { SecretError, unallowedSecrets } from '../../files/secrets/judge.ts'
import { createIdentity, loadOrCreateIdentity } from '../../network/p2p/identity.ts'
import { sealInvitation } from '../invitations/invitation.ts'
import { newRecoveryKey } from '../members/recovery-key.ts'
import { encodeFriendInvitation } from '../people/friend-text.ts'
import { writeToken } from '../tokens/token.ts'
import { SecretGuard, type SecretGuardOptions } from './guard.ts'

const word = (length: number): string => 'Qm7vK2pZ'.repeat(12).slice(0, length)
const jwt = (claims: object): string =>
  [{ alg: 'HS256' }, claims].map((part) => `${Buffer.from(JSON.stringify(part)).toString('base64url')}.`).join('') +
  word(43)
const login = (password: string): string => ['https://anna:', password, '@lab.invalid/simple'].join('')
const { peer, sign, privateKey } = createIdentity()
const invitation = { network: 'swarm', peer, addrs: [], key: randomBytes(12).toString('base64url') }
const PEM = String(generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }))
const HEX = 'c0ffee42'.repeat(5)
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
  awsSecret: [`aws_secret_access_key = "${word(12)}/${word(13)}+${word(13)}"`, `AWS_SECRET_ACCESS_KEY: ${word(40)}`],
  google: [`AIza${word(35)}`],
  gemini: [`AQ.Ab8${word(47)}`],
  wandb: [`wandb_v1_${word(27)}_${word(49)}`],
  wandbLogin: [`wandb.login(key="${HEX}")`, `os.environ["WANDB_API_KEY"] = "${HEX}"`, `wandb_key: ${HEX}`],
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
  'colored log': (text) => Buffer.from(`\u001b[32m${text}\u001b[0m`),
  traceback: (text) => Buffer.from(JSON.stringify([`\u001b[38;5;124m${text}\u001b[39m`])),
  'JSON for HTML': (text) => Buffer.from(`"key\\u003d${text}"`),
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
    `hf_94wBhPGp6Krr${word(22)}`,
    jwt({ sub: '1234567890', name: 'John Doe' }),
    jwt({ exp: 1_600_000_000 }),
    'AKIAGLLVAKIAGLLVAKIA',
    `https://bucket.invalid/a?X-Amz-Credential=${SAMPLES.aws[0]}%2F20260101`,
    'if line == "-----BEGIN PRIVATE KEY-----": parse_the_key_that_follows_in_the_next_lines_of_this_file()',
    `task-${word(30)} swarm-results-of-the-second-long-run`,
    'postgres://postgres:postgres@db ["http://a:80","b@c"] ssh://git@a/b',
    'http://shop.invalid,2020-01-01T10:00:00,anna@lab.invalid http://shop.invalid:8080,anna@lab.invalid',
    JSON.stringify('http://shop.invalid\nContact:\njohn.doe@lab.invalid'),
    'http://shop.invalid，邮箱:zhangsan@lab.invalid',
    'uses: docker://python:3.11-slim@sha256:c0ffee',
    `https://${HEX.slice(0, 32)}@o45.ingest.us.sentry.io/4`,
    'import AutoModelForCausalLM as hf_AutoModelForCausalLM',
    `sk-${'1'.repeat(48)} sk-${'1234567890abcdef'.repeat(2)}`,
    ...passwords.map(login)
  ])
    t.is(secretsIn(Buffer.from(text)), undefined, text)
})

test('the findings and their digest do not depend on where chunks end', (t) => {
  const presigned = `https://bucket.invalid/a?X-Amz-Credential=${SAMPLES.aws[0]}%2F2026 task-${word(30)}`
  const padding = 'a b\n'.repeat(3000)
  for (const middle of [presigned, TOKEN, PEM]) {
    const content = Buffer.from(`${padding}${middle} ${padding}`)
    const expected = secretsIn(Buffer.from(middle))
    t.is(expected === undefined, middle === presigned)
    for (const distance of [-8192, -4096, 0, 4096, 8192])
      for (let offset = 0; offset < middle.length; offset += 3) {
        const search = new SecretSearch()
        const end = padding.length + distance + offset
        for (const chunk of [content.subarray(0, end), content.subarray(end)]) search.add(chunk)
        t.deepEqual(search.secrets, expected, `${middle} at ${end}`)
      }
    const search = new SecretSearch()
    for (let at = 0; at < content.length; at += 17) search.add(content.subarray(at, at + 17))
    t.deepEqual(search.secrets, expected)
  }
})

test('a token is found at every offset', (t) => {
  for (const token of SAMPLES.aws)
    for (let offset = 0; offset < 40; offset++)
      t.truthy(secretsIn(Buffer.from(`${'. '.repeat(20).slice(0, offset)}${token}`)))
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

test("the hint's line sends the file, also with brackets in its name or without a working directory", async (t) => {
  for (const hasDir of [true, false]) {
    const dir = await project(t, { 'logs/run[1].txt': TOKEN })
    const dirs = hasDir ? [dir] : []
    const find = async () => await unallowedSecrets(await searchPaths([dir]), dirs, new Set())
    const [, line = '', file = ''] = /add (\S+) to (\S+)$/.exec(new SecretError(await find(), dirs).hint) ?? []
    t.is(file, hasDir ? '.swarmignore' : join(dir, 'logs/.swarmignore'))
    writeFileSync(resolve(dir, file), line)
    t.deepEqual(await find(), [])
  }
})

test('a password in a comment of --requirements stops the job, although the archive lacks the file', async (t) => {
  const requirementsText = `numpy\n# --extra-index-url ${login(word(10))}\n`
  const dir = await project(t, { 'requirements.txt': requirementsText })
  const job = { requirements: join(dir, 'requirements.txt'), requirementsText, origin: { dirs: [dir] } }
  const parts = { config: { dataDir: dir }, people: { contacts: { mine: [] } } }
  const guard = new SecretGuard({ parts, rulesOf: () => [] } as unknown as SecretGuardOptions)
  await t.throwsAsync(guard.check(job), { message: /^requirements\.txt has a password in a URL/ })
  // The check before the upload to a deputy's host reads the file.
  t.is((await unallowedSecrets(await searchPaths([job.requirements]), [dir], new Set())).length, 1)
  writeFileSync(join(dir, '.swarmignore'), '!requirements.txt')
  t.is(await guard.check(job), job)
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

test('a W&B key is found below `wandb:` in YAML', (t) => {
  t.deepEqual(secretsIn(Buffer.from(`wandb:\n  api_key: ${HEX}\n`))?.formats, ['wandbLogin'])
})

test('a key in a pickled dict is found by its name', (t) => {
  const pickle = Buffer.from(`}\x94\x8c\x0dWANDB_API_KEY\x94\x8c(${HEX}\x94s.`, 'latin1')
  t.like(secretsOfCall({ SWARM_CALL: deflateSync(pickle).toString('base64') }), [{ formats: ['wandbLogin'] }])
})
