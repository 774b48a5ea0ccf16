import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable, Writable } from 'node:stream'
import test from 'ava'
import type { BuildSpec } from '../../../machine/privileged/verbs.ts'
import { environment, never } from '../_layers.ts'
import { LayerErrorCode } from '../errors.ts'
import { projectFolder } from '../project/_project.ts'
import { declaredRay, declaredRayLines } from './ray/declared-ray.ts'
import type { PipHost } from './pip.ts'
import { parseRequirements } from './requirements.ts'
import { resolve } from './resolve.ts'
import type { SourceBuilder } from './source-builder.ts'
import { termsLine, optionalRequirementsIn, withOptionalRequirements } from './optional-requirements.ts'

const [OWN, OTHER] = ['a', 'b'].map((digit) => digit.repeat(64)) as [string, string]

test('a lock has files for other architectures, if there are any, and each needs a hash that the requirements have', async (t) => {
  const path = await mkdtemp(join(tmpdir(), 'swarm-resolve-'))
  t.teardown(async () => await rm(path, { recursive: true, force: true }))
  await mkdir(join(path, 'bin'))
  await writeFile(join(path, 'bin', 'uv'), '')
  let isOwnOnly = false
  /** A double of uv, which finds one wheel for each architecture. */
  const build = async ({ folder, argv }: BuildSpec) => {
    const isOther = argv.join(' ').includes('--python-platform')
    const sha256 = isOther ? OTHER : OWN
    const packages = [{ name: 'torch', version: '2', wheels: [{ hashes: { sha256 } }] }]
    await writeFile(join(folder, 'report.json'), JSON.stringify({ 'lock-version': '1.0', packages }))
    const exited = Promise.resolve({ code: isOther && isOwnOnly ? 1 : 0, signal: null, oomKilled: false })
    return { pid: 1, stdin: new Writable(), stdout: Readable.from([]), exited, kill: () => {} }
  }
  const host = {
    privileged: { level: 'full' as const, build, destroy: async () => {} },
    environment: { ...environment, path },
    readOnly: [],
    settings: async () => ({ env: {}, readOnly: [] })
  }
  const lockFor = async (hashes: string[], architectures: string[]) => {
    const file = parseRequirements(`torch ${hashes.map((hash) => `--hash=sha256:${hash}`).join(' ')}\n`)
    const run = { folder: path, signal: never, onProgress: () => {}, architectures }
    return await resolve(host, file, new Map([['ray', '2']]), run)
  }
  const other = process.arch === 'x64' ? 'arm64' : 'x64'
  t.like(await lockFor([OWN], []), [{ hashes: [OWN] }])
  t.like(await lockFor([OWN, OTHER], [other]), [{ hashes: [OWN, OTHER] }])
  t.deepEqual(await lockFor([OWN], [other]), await lockFor([OWN], []))
  await t.throwsAsync(lockFor([OTHER], []), { code: LayerErrorCode.hash, message: /sha256:a/ })
  isOwnOnly = true
  t.deepEqual(await lockFor([OWN, OTHER], [other]), await lockFor([OWN], []))
})

/** Resolves for a program without Ray. A double of uv has `old` 1, or 2 together with Ray, and `modin` needs Ray. */
async function resolveRayless(line: string, raylessImports: string[] = []) {
  const compile = async (files: Record<string, string>, withoutRay: boolean) => {
    const names = files['requirements.txt']?.replace('modin', 'old ray').match(/\w+/g) ?? []
    return { result: names.map((name) => ({ name, version: withoutRay ? '1' : '2', marker: '', hashes: [OWN] })) }
  }
  const host = { environment, settings: async () => ({ env: {} }) } as unknown as PipHost
  const base = new Map(Object.entries({ ray: '2', old: '3', pydantic: '2' }))
  const lock = await resolve(host, parseRequirements(line), base, {
    folder: '',
    signal: never,
    onProgress: () => {},
    raylessImports,
    builder: { compile } as unknown as SourceBuilder
  })
  return { pins: lock.map(({ name, version }) => `${name} ${version}`) }
}

test('Ray has a say only if a package depends on it', async (t) => {
  t.deepEqual((await resolveRayless('old')).pins, ['old 1'])
  t.deepEqual((await resolveRayless('modin')).pins, ['old 2'])
})

test('an undeclared import gets a version that fits the project', async (t) => {
  const { pins } = await resolveRayless('old', ['pydantic'])
  t.deepEqual(pins, ['old 1', 'pydantic 1'])
})

test("the project's Ray yields only if it is what cannot be installed, and a required one never does", async (t) => {
  const lockOf = async (comment: string, lines: string) => {
    const compile = async (files: Record<string, string>) => {
      const asked = files['requirements.txt'] ?? ''
      const missing = /ray==2\.53\.7|gone/.exec(asked)?.[0]
      if (missing !== undefined) return { output: `No solution found: Because you require ${missing}, it fails` }
      const version = /ray==(\S+)/.exec(asked)?.[1] ?? '2.60.0'
      return { result: [{ name: 'ray', version, marker: '', hashes: [OWN] }] }
    }
    const path = projectFolder(t, { 'bin/uv': '' })
    const host = { environment: { ...environment, path }, settings: async () => ({ env: {} }) } as unknown as PipHost
    const text = withOptionalRequirements('', `${termsLine({ needed: ['ray'] })}\n${lines}\n${comment}`)
    const builder = { compile, splitProject: async () => undefined } as unknown as SourceBuilder
    const run = { folder: '', signal: never, onProgress: () => {}, builder, optional: optionalRequirementsIn(text) }
    const base = new Map([['ray', '2.60.0']])
    const lock = await resolve(host, parseRequirements(text), base, { ...run, declaredRay: declaredRay(text, true) })
    return lock.map(({ version }) => version)
  }
  const commentOf = (line: string, isRequired = false) => declaredRayLines({ lines: [line], isRequired }).join()
  t.deepEqual(await lockOf(commentOf('ray==2.53.0'), 'ray\ngone'), ['2.53.0'])
  t.deepEqual(await lockOf(commentOf('ray==2.53.7'), 'ray\ngone'), [])
  await t.throwsAsync(lockOf(commentOf('ray==2.53.7', true), 'ray'), { message: /needs ray/ })
})
