/**
 * Checks which folder imports what. The layers are scripts → testnet → node → protocol → proto/gen, and a layer may
 * import only itself and those after it. Linters look at import paths as they are written, so this check resolves them.
 * `imports.test.ts` runs it, and `node scripts/imports.ts` prints the problems.
 */
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { ROOT } from './root.ts'

/**
 * Files below `folder` may import only what `may` lists. 'npm:*' is any declared package, and 'node:*' any module of
 * Node.
 */
interface Rule {
  folder: string
  may: string[]
  unreachable?: string
  /** Whether packages of development may be imported. */
  isPacked?: boolean
}

/** The first rule that matches a file counts. `unreachable` is what files may not import even indirectly. */
const RULES: Rule[] = [
  { folder: 'proto', may: ['proto', 'npm:protobufjs'] },
  { folder: 'protocol', may: ['protocol', 'proto', 'npm:uint8arrays'] },
  {
    folder: 'node/machine/privileged',
    may: ['node/machine/privileged', 'node/network/wireguard', 'node:*'],
    unreachable: 'npm:'
  },
  // It is packed into the page, so that no node needs its packages.
  { folder: 'node/app/browser', may: ['node', 'protocol', 'npm:*'], isPacked: true },
  { folder: 'node', may: ['node', 'protocol', 'proto', 'npm:*', 'node:*'] },
  { folder: 'testnet/sim', may: ['testnet/sim', 'protocol', 'proto', 'npm:uint8arrays', 'node:*'] },
  { folder: 'testnet', may: ['testnet', 'node', 'protocol', 'proto', 'npm:*', 'node:*'] },
  { folder: 'scripts', may: ['scripts', 'testnet', 'node', 'protocol', 'proto', 'npm:*', 'node:*'] }
]

const CLI = 'node/app/cli/'
/** Besides tests. The scripts for the docs check commands against the CLI's own program. */
const CLI_IMPORTERS = [CLI, 'scripts/docs/']

/**
 * Whether a file is a test or a helper of tests (`x.test.ts`, `_x.ts`). They may import any package, but no higher
 * layer.
 */
export function isTestFile(path: string): boolean {
  return /\.test\.ts$|(^|\/)_[^/]+\.ts$/.test(path)
}

/** The text of source files by their path in the repository. */
export type Sources = Map<string, string>

/** Programs that people copy and run with packages of their own. Nothing imports them. */
const EXCLUDED = ['testnet/examples/clients/**']

/** Reads every source file of the repository. */
export function readSources(): Sources {
  const pattern = '{proto,protocol,node,testnet,scripts}/**/*.{ts,tsx,js,mjs}'
  const files = globSync(pattern, { cwd: ROOT, exclude: ['**/node_modules/**', ...EXCLUDED] })
  return new Map(files.sort().map((file) => [file, readFileSync(join(ROOT, file), 'utf8')]))
}

/** The packages in package.json. Only tests and scripts may import those of `dev`. */
export interface Declared {
  all: Set<string>
  dev: Set<string>
}

/** Reads the names of all packages in package.json. */
export function readDeclared(): Declared {
  const { dependencies, devDependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as Record<
    'dependencies' | 'devDependencies',
    Record<string, string>
  >
  const dev = new Set(Object.keys(devDependencies))
  return { all: new Set([...Object.keys(dependencies), ...dev]), dev }
}

const SPECIFIER =
  /(?:^|[\n;])\s*(?:import|export)\b[^'"`;]*?\bfrom\s*['"]([^'"]+)['"]|(?:^|[\n;])\s*import\s*['"]([^'"]+)['"]|\bimport\s*\(\s*['"]([^'"]+)['"]/g

/** The import paths in a file, including those of types, but not in comments. */
export function importsOf(source: string): string[] {
  const code = source.replaceAll(/\/\*[\s\S]*?\*\//g, ' ').replaceAll(/(^|\s)\/\/[^\n]*/g, '$1')
  return [...code.matchAll(SPECIFIER)].map((match) => match[1] ?? match[2] ?? match[3] ?? '')
}

/** Resolves an import path to `node:fs`, `npm:tar`, or the path of a file in the repository. */
export function resolveImport(file: string, specifier: string): string {
  if (specifier.startsWith('.')) return relative('.', join(dirname(file), specifier))
  if (specifier.startsWith('node:')) return specifier
  return `npm:${specifier
    .split('/')
    .slice(0, specifier.startsWith('@') ? 2 : 1)
    .join('/')}`
}

/** Returns a sentence for each wrong import: `file imports what: why`. */
export function checkImports(sources: Sources, declared: Declared, exists: (path: string) => boolean): string[] {
  const wrong: string[] = []
  for (const [file, source] of sources) {
    const rule = RULES.find(({ folder }) => file.startsWith(`${folder}/`))
    if (rule === undefined) continue
    for (const specifier of importsOf(source)) {
      const target = resolveImport(file, specifier)
      const why = refuse(rule, file, target, declared, exists) ?? refuseCli(file, target)
      if (why !== undefined) wrong.push(`${file} imports ${specifier}: ${why}`)
    }
    if (rule.unreachable !== undefined && !isTestFile(file))
      wrong.push(...checkClosure(sources, file, rule.unreachable))
  }
  return wrong
}

function refuseCli(file: string, target: string): string | undefined {
  if (!target.startsWith(CLI) || isTestFile(file) || CLI_IMPORTERS.some((folder) => file.startsWith(folder)))
    return undefined
  return `${CLI} holds only commands; move what is shared to another folder of node/app/`
}

function refuse(
  rule: Rule,
  file: string,
  target: string,
  declared: Declared,
  exists: Sources['has']
): string | undefined {
  const test = isTestFile(file)
  if (target.startsWith('node:'))
    return test || rule.may.includes('node:*') ? undefined : `${rule.folder}/ may not import modules of Node`
  if (!target.startsWith('npm:')) {
    if (!rule.may.some((folder) => target.startsWith(`${folder}/`)))
      return `${rule.folder}/ may import ${rule.may.join(', ')}`
    return exists(target) ? undefined : 'there is no such file (import paths end in .ts)'
  }
  const name = target.slice('npm:'.length)
  if (!declared.all.has(name)) return `${name} is not in package.json`
  if (test || file.startsWith('scripts/')) return undefined
  if (declared.dev.has(name) && rule.isPacked !== true) return `${name} is a development dependency`
  return rule.may.includes('npm:*') || rule.may.includes(target)
    ? undefined
    : `${rule.folder}/ may import ${rule.may.join(', ')}`
}

/** Follows a file's imports through the repository, and returns the first path to something forbidden. */
function checkClosure(sources: Sources, start: string, forbidden: string): string[] {
  const via = new Map<string, string>([[start, start]])
  for (const [file, path] of via) {
    for (const specifier of importsOf(sources.get(file) ?? '')) {
      const target = resolveImport(file, specifier)
      if (target.startsWith(forbidden))
        return [`${path} → ${specifier}: ${dirname(start)}/ may not reach a package, not even through others`]
      if (sources.has(target) && !via.has(target)) via.set(target, `${path} → ${target}`)
    }
  }
  return []
}

if (import.meta.main) {
  const wrong = checkImports(readSources(), readDeclared(), (path) => existsSync(join(ROOT, path)))
  for (const line of wrong) console.error(line)
  process.exitCode = wrong.length === 0 ? 0 : 1
}
