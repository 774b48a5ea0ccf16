/** For tests: random uv projects whose packages come from a public index, a private one, folders and git. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stringify } from 'smol-toml'
import type { TestWheel } from '../../node/lease/environment/_index.ts'
import type { Rng } from '../../protocol/rng.ts'

/** Each package has a file `data.bin`, whose size is its place in this list. */
export const ORIGINS = ['public', 'private', 'path', 'workspace', 'git'] as const
export type Origin = (typeof ORIGINS)[number]

const NAMES = ['ant', 'bee', 'cat', 'dog', 'eel', 'fox', 'gnu'] as const

/** Builds a package's folder, so that uv needs no other backend. */
const BACKEND = `import tomllib, zipfile
def build_wheel(folder, *_, **__):
    project = tomllib.load(open("pyproject.toml", "rb"))["project"]
    name, version = project["name"], project["version"]
    info, file = f"{name}-{version}.dist-info", f"{name}-{version}-py3-none-any.whl"
    needs = "".join(f"Requires-Dist: {each}\\n" for each in project["dependencies"])
    with zipfile.ZipFile(f"{folder}/{file}", "w") as wheel:
        for each in ("__init__.py", "data.bin"): wheel.write(f"src/{name}/{each}", f"{name}/{each}")
        wheel.writestr(f"{info}/METADATA", f"Metadata-Version: 2.1\\nName: {name}\\nVersion: {version}\\n{needs}")
        wheel.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: py3-none-any\\n")
        wheel.writestr(f"{info}/RECORD", "")
    return file
build_editable = build_wheel
`

/** A package as the project means it. The public index always has one of the same name too. */
export interface Package {
  name: string
  origin: Origin
  needs: string[]
  /** The part of the project that names it. `none`: only other packages do. */
  part: 'main' | 'small' | 'large' | 'tools' | 'dev' | 'none'
  /** What follows its name there. */
  clause: string
}

export function pick<T>(rng: Rng, some: readonly T[]): T {
  return some[rng.below(some.length)] as T
}

export function randomPackages(rng: Rng): Package[] {
  const origins = pick<readonly Origin[]>(rng, [
    ['public'],
    ['public', 'public', 'private'],
    ['public', 'public', 'public', ...ORIGINS]
  ])
  return NAMES.map((name, at) => {
    const part = at === 0 ? 'main' : pick(rng, ['main', 'main', 'small', 'large', 'tools', 'dev', 'none'] as const)
    // uv applies a source to the project's own dependencies.
    const origin = part === 'main' ? pick(rng, origins) : 'public'
    const needs = NAMES.slice(at + 1).filter(() => rng.below(5) === 0)
    const marker = pick(rng, ['', '', '', ' ; sys_platform == "linux"', ' ; sys_platform == "win32"'])
    const clause = `${pick(rng, ['', '>=1', '<2', '==1.0'])}${origin === 'public' && at > 0 ? marker : ''}`
    return {
      name,
      origin,
      part,
      clause,
      needs: needs.map((each) => `${each}${pick(rng, ['', '', '>=1', ' ; os_name == "nt"'])}`)
    }
  })
}

/** The wheels of an index. */
export function wheelsOf(packages: readonly Package[], index: 'public' | 'private'): TestWheel[] {
  return packages
    .filter(({ origin }) => index === 'public' || origin === index)
    .flatMap(({ name, needs }) =>
      (index === 'public' ? ['1.0', '2.0'] : ['1.0']).map((version) => ({
        name,
        version,
        sizeBytes: ORIGINS.indexOf(index),
        ...(needs.length === 0 ? {} : { needs: needs.join('\nRequires-Dist: ') })
      }))
    )
}

/** Writes the project. Its extra `large` includes the extra `small`. Repositories are beside it. */
export function writeProject(dir: string, packages: readonly Package[], privateIndex: string): void {
  const linesOf = (wanted: Package['part']): string[] =>
    packages.flatMap(({ name, part, clause }) => (part === wanted ? `${name}${clause}` : []))
  const sourceOf = (each: Package): object => {
    if (each.origin === 'private') return { index: 'lab' }
    const folder = join(dir, each.origin === 'git' ? '..' : '', each.origin, each.name)
    writePackage(folder, each)
    if (each.origin !== 'git') return each.origin === 'path' ? { path: `path/${each.name}` } : { workspace: true }
    const git = (...words: string[]): unknown =>
      execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.com', ...words], { cwd: folder })
    for (const words of [
      ['init', '-q'],
      ['add', '.'],
      ['commit', '-qm', 'first']
    ])
      git(...words)
    return { git: `file://${folder}` }
  }
  mkdirSync(dir, { recursive: true })
  const sources = Object.fromEntries(
    packages.flatMap((each) => (each.origin === 'public' ? [] : [[each.name, sourceOf(each)]]))
  )
  const extras = { small: linesOf('small'), large: ['study[small]', ...linesOf('large')] }
  const project = { name: 'study', version: '1', 'requires-python': '>=3.11', dependencies: linesOf('main') }
  const index = [{ name: 'lab', url: privateIndex, explicit: true }]
  writeFileSync(
    join(dir, 'pyproject.toml'),
    stringify({
      project: { ...project, 'optional-dependencies': extras },
      'dependency-groups': { tools: linesOf('tools'), dev: [{ 'include-group': 'tools' }, ...linesOf('dev')] },
      tool: { uv: { sources, index, workspace: { members: ['workspace/*'] } } }
    })
  )
}

export function writePackage(
  folder: string,
  { name, origin, needs }: Pick<Package, 'name' | 'origin' | 'needs'>
): void {
  mkdirSync(join(folder, 'src', name), { recursive: true })
  writeFileSync(join(folder, 'src', name, '__init__.py'), '')
  writeFileSync(join(folder, 'src', name, 'data.bin'), Buffer.alloc(ORIGINS.indexOf(origin)))
  writeFileSync(join(folder, 'backend.py'), BACKEND)
  const system = { requires: [], 'build-backend': 'backend', 'backend-path': ['.'] }
  const project = { name, version: '1.0', dependencies: needs }
  writeFileSync(join(folder, 'pyproject.toml'), stringify({ project, 'build-system': system }))
}
