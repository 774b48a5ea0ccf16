/** What a provider keeps of source builds, and for whom. */
import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { appendFileSync, globSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { NEEDS, Stage, test as it } from './_stage.ts'
import { makeIndex, writeSource } from './_wheels.ts'

const folder = mkdtempSync(join(tmpdir(), 'swarm-source-builds-'))
const sdist = join(folder, 'wheels/indexed-1.0.tar.gz')
let stage: Stage

/** Each build leaves its name in the job's /tmp. */
function writeCounted(dir: string, name: string, needs: string[] = []): void {
  writeSource(dir, name, needs)
  const counting = `def build_wheel(*args, **_):
    print("${name}", file=open("/tmp/builds", "a"))
    return build_editable(*args)
`
  appendFileSync(join(dir, 'backend.py'), counting)
}

test.before(async () => {
  if (NEEDS.includes(':')) return
  const index = makeIndex(join(folder, 'wheels'), [
    { name: 'plain', version: '1', text: '' },
    { name: 'prebuilt', version: '1.0', text: '' }
  ])
  writeCounted(join(folder, 'indexed-1.0'), 'indexed')
  writeFileSync(join(folder, 'indexed-1.0/PKG-INFO'), 'Metadata-Version: 2.2\nName: indexed\nVersion: 1.0\n')
  execFileSync('tar', ['-czf', sdist, 'indexed-1.0'], { cwd: folder })
  for (const name of ['prebuilt', 'broken']) {
    writeCounted(join(folder, `${name}-1.0`), name)
    appendFileSync(
      join(folder, `${name}-1.0/backend.py`),
      'def build_wheel(*_, **__): raise SystemExit("no compiler")\n'
    )
    writeFileSync(join(folder, `${name}-1.0/PKG-INFO`), `Metadata-Version: 2.2\nName: ${name}\nVersion: 1.0\n`)
    execFileSync('tar', ['-czf', `wheels/${name}-1.0.tar.gz`, `${name}-1.0`], { cwd: folder })
  }
  const env = { ...index, SWARM_ENVIRONMENTS_DIR: join(folder, 'environments') }
  stage = await Stage.up({ providers: 1, requesters: 2, seed: 43, env: () => env })
})
test.after.always(async () => {
  await (stage as Stage | undefined)?.down()
  rmSync(folder, { recursive: true, force: true })
})

function project(requirements: string, imports = 'indexed'): string {
  const dir = stage.folder(`import os, ${imports}
print("builds:", *(sorted(open("/tmp/builds").read().split()) if os.path.exists("/tmp/builds") else ["none"]))`)
  writeFileSync(join(dir, 'list.txt'), requirements)
  return dir
}

/** Runs a job, and returns what it has built. */
async function builds(dir: string, flags: string[] = [], requester = stage.requester): Promise<string | undefined> {
  const needs = ['--ray', 'none', '--cpus', '1', '--memory', '1GB', '--wait', '1m', ...flags]
  const files = ['-C', dir, '--output', stage.output(), '--requirements', join(dir, 'list.txt')]
  const { code, stdout, stderr } = await stage.swarm(requester, 'run', ...needs, ...files, '--', 'python', 'main.py')
  if (code !== 0) throw new Error(stdout + stderr)
  return /builds: (.*)/.exec(stdout)?.[1]
}

const kept = (): string[] => globSync(join(folder, 'environments/*/snapshot'))

it(`${NEEDS} a package is resolved and built once for each requester and her variables`, async (t) => {
  const dir = project('indexed\nplain\n')
  t.is(await builds(dir), 'indexed')
  appendFileSync(join(dir, 'main.py'), '\n# edited')
  t.is(await builds(dir), 'none')
  t.is(stage.history(stage.providers[0]!).filter(({ event }) => event === 'environment:resolving').length, 1)
  t.is(await builds(dir, [], stage.requesters[1]), 'indexed')
  t.is(await builds(dir, ['-e', 'CFLAGS=-O3']), 'indexed')
  const before = kept()
  t.is(await builds(dir, ['-e', 'CFLAGS=-I/work/include']), 'indexed')
  t.deepEqual(kept(), before)
  for (const file of before) writeFileSync(file, Buffer.alloc(statSync(file).size, 'x'))
  t.is(await builds(dir), 'indexed', 'a damaged cache')
})

it(`${NEEDS} a directory is resolved and built for every job`, async (t) => {
  const dir = project('indexed\n-e ./part\n', 'indexed, part')
  writeSource(join(dir, 'part'), 'part')
  writeCounted(join(folder, 'sent'), 'sent')
  appendFileSync(join(dir, 'list.txt'), `sent @ file://${folder}/sent\n`)
  t.is(await builds(dir), 'indexed sent')
  writeSource(join(dir, 'part'), 'part', ['plain'])
  appendFileSync(join(dir, 'main.py'), '\nimport plain')
  t.is(await builds(dir), 'sent')
})

it(`${NEEDS} a file with hashes reuses its build too, except with --forget`, async (t) => {
  const dir = project(`indexed==1.0 --hash=sha256:${hash('sha256', readFileSync(sdist))}\n`)
  t.is(await builds(dir), 'indexed')
  t.is(await builds(dir), 'none')
  t.is(await builds(dir, ['--forget']), 'indexed')
})

/** A project with a `pylock.toml`, which has only source distributions of these packages. */
function lockedProject(sources: string[], imports: string): string {
  const entry = (name: string, version: string, file: string): string => {
    const sha256 = hash('sha256', readFileSync(join(folder, 'wheels', file)))
    const place = `{ url = "http://127.0.0.1/${file}", hashes = { sha256 = "${sha256}" } }`
    const files = file.endsWith('.whl') ? `wheels = [${place}]` : `sdist = ${place}`
    return `[[packages]]\nname = "${name}"\nversion = "${version}"\nindex = "https://pypi.org/simple"\n${files}\n`
  }
  const entries = [
    entry('plain', '1', 'plain-1-py3-none-any.whl'),
    ...sources.map((name) => entry(name, '1.0', `${name}-1.0.tar.gz`))
  ]
  const dir = project('', imports)
  writeFileSync(join(dir, 'pylock.toml'), `lock-version = "1.0"\ncreated-by = "test"\n${entries.join('')}`)
  return dir
}

async function runLocked(dir: string, requester = stage.requester, ...more: string[]) {
  const provider = stage.providers[0]!
  const before = stage.history(provider).length
  const flags = ['--cpus', '1', '--memory', '1GB', '--wait', '1m', '-C', dir, '--output', stage.output(), ...more]
  const { code, stdout, stderr } = await stage.swarm(requester, 'run', ...flags, '--', 'python', 'main.py')
  const events = stage.history(provider).slice(before)
  const steps = events.flatMap(
    ({ event }) => /^environment:(resolving|failed|building|cache-failed)$/.exec(event)?.[1] ?? []
  )
  return { code, said: stdout + stderr, built: /builds: (.*)/.exec(stdout)?.[1], steps }
}

it(`${NEEDS} the scripts of a locked project share its packages and builds, and the provider's wheels count`, async (t) => {
  const sources = ['indexed', 'prebuilt']
  t.like(await runLocked(lockedProject(sources, 'indexed, prebuilt')), {
    built: 'indexed',
    steps: ['resolving', 'building']
  })
  const other = lockedProject(sources, 'indexed, plain')
  const second = await runLocked(other)
  t.deepEqual([second.built, second.steps], ['none', []])
  const stranger = await runLocked(other, stage.requesters[1])
  t.deepEqual([stranger.built, stranger.steps], ['indexed', []])
})

it(`${NEEDS} a locked package that cannot be built stops a strict job, and else only scripts that need it`, async (t) => {
  const sources = ['indexed', 'broken']
  const strict = await runLocked(lockedProject(sources, 'indexed, plain'))
  t.is(strict.code, 122, strict.said)
  t.regex(strict.said, /no broken/)
  const without = await runLocked(lockedProject(sources, 'indexed, plain'), stage.requester, '--no-strict')
  t.is(without.code, 0, without.said)
  t.regex(without.said, /no broken/)
  const needing = await runLocked(lockedProject(sources, 'broken'), stage.requester, '--no-strict')
  t.not(needing.code, 0)
  t.regex(needing.said, /broken[^]*no compiler/)
})
