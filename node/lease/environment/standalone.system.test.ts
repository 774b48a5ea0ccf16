/** Installs a made-up Python with the real rattler, from a channel on loopback. */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { machine, tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { findPython } from './python.ts'
import { condaForgeUrl, standalonePython } from './standalone.ts'

const SUBDIR = process.arch === 'arm64' ? 'linux-aarch64' : 'linux-64'
const PLACEHOLDER = '/opt/anaconda1anaconda2anaconda3'
const hasPython = await findPython().then(
  () => true,
  () => false
)
const it = hasPython ? test : test.skip

function scratch(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-standalone-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  return dir
}

/** A package whose interpreter answers the probe with its build and the prefix that was written into it. */
function pack(dir: string, build: string, buildNumber: number) {
  const about = { name: 'python', version: '3.13.1', build, build_number: buildNumber, depends: [], subdir: SUBDIR }
  const program = { _path: 'bin/python3.13', path_type: 'hardlink', file_mode: 'text', prefix_placeholder: PLACEHOLDER }
  const files = {
    'bin/python3.13': `#!/bin/sh\necho '{"version": "${build}", "basePrefix": "${PLACEHOLDER}"}'\n`,
    'info/index.json': JSON.stringify(about),
    'info/paths.json': JSON.stringify({ paths_version: 1, paths: [program] })
  }
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, name)), { recursive: true })
    writeFileSync(join(dir, name), text, { mode: 0o755 })
  }
  execFileSync('python3', ['-m', 'tarfile', '-c', 'package.tar.bz2', ...Object.keys(files)], { cwd: dir })
  const bytes = readFileSync(join(dir, 'package.tar.bz2'))
  const record = { ...about, size: bytes.length, sha256: createHash('sha256').update(bytes).digest('hex') }
  return { name: `python-3.13.1-${build}.tar.bz2`, bytes, record }
}

it(`a Python with the GIL is installed from a mirror, once${hasPython ? '' : ' [needs Python]'}`, async (t) => {
  const packages = [pack(scratch(t), 'h0_1_cp313', 1), pack(scratch(t), 'h0_2_cp313t', 2)]
  const records = Object.fromEntries(packages.map(({ name, record }) => [name, record]))
  const served = new Map<string, string | Buffer>([
    ['/noarch/repodata.json', '{"packages": {}}'],
    [`/${SUBDIR}/repodata.json`, JSON.stringify({ packages: records })],
    ...packages.map(({ name, bytes }): [string, Buffer] => [`/${SUBDIR}/${name}`, bytes])
  ])
  const server = createServer(({ url = '' }, response) => {
    const body = served.get(url.replace(/^\/mirror/, ''))
    response.writeHead(body === undefined ? 404 : 200).end(body)
  }).listen(0, '127.0.0.1')
  t.teardown(() => void server.close())
  await once(server, 'listening')
  const root = scratch(t)
  const condaMirror = `http://127.0.0.1:${(server.address() as AddressInfo).port}/mirror`
  const name = `python-3.13-${machine()}`
  const expected = { version: 'h0_1_cp313', basePrefix: join(root, name) }
  t.like(await standalonePython('3.13', { root, condaMirror, onProgress: () => {} }), expected)
  t.deepEqual(readdirSync(root), [name], 'tool, downloads and lock are gone')
  const without = { root, condaMirror: 'none', onProgress: () => {} }
  t.like(await standalonePython('3.13', without), expected)
  await t.throwsAsync(standalonePython('3.12', without), {
    code: 'ERR_NO_STANDALONE_PYTHON',
    message: 'Python 3.12 could not be installed from conda-forge: the setting condaMirror is none'
  })
})

it(`rattler names the address of conda-forge${hasPython ? '' : ' [needs Python]'}`, async (t) => {
  const root = scratch(t)
  t.regex(await condaForgeUrl(join(root, 'tool'), AbortSignal.timeout(300_000)), /^https:\/\/[\w.]+\/conda-forge$/)
  t.deepEqual(readdirSync(root), [])
})
