/**
 * Enforces the import rules between layers: scripts → testnet → node → protocol → proto/gen. A layer may import only
 * itself and the layers after it. Linters see import paths only as written, whereas this check resolves them.
 * `imports.test.ts` runs it, and `node scripts/imports.ts` prints the problems.
 */
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { ROOT } from './root.ts'

/**
 * Files under `folder` may import only the targets listed in `may`. 'npm:*' is any declared package, and 'node:*' any
 * Node built-in module.
 */
interface Rule {
  folder: string
  may: string[]
  /** A prefix of targets that the folder's files may not import, even transitively. */
  unreachable?: string
  /** The folder is bundled at build time, so it may import dev dependencies. */
  isPacked?: boolean
}

/** The first rule that matches a file applies. */
const RULES: Rule[] = [
  { folder: 'proto', may: ['proto', 'npm:protobufjs'] },
  { folder: 'protocol', may: ['protocol', 'proto', 'npm:uint8arrays'] },
  {
    folder: 'node/machine/privileged',
    may: ['node/machine/privileged', 'node/network/wireguard', 'node:*'],
    unreachable: 'npm:'
  },
  // This code is bundled into the dashboard, so nodes do not need its packages at run time.
  { folder: 'node/app/browser', may: ['node', 'protocol', 'npm:*'], isPacked: true },
  { folder: 'node', may: ['node', 'protocol', 'proto', 'npm:*', 'node:*'] },
  { folder: 'testnet/sim', may: ['testnet/sim', 'protocol', 'proto', 'npm:csv-parse', 'npm:uint8arrays', 'node:*'] },
  { folder: 'testnet', may: ['testnet', 'node', 'protocol', 'proto', 'npm:*', 'node:*'] },
  { folder: 'scripts', may: ['scripts', 'testnet', 'node', 'protocol', 'proto', 'npm:*', 'node:*'] }
]

const CLI = 'node/app/cli/'
/** The folders that may import the CLI, besides tests. The docs scripts validate commands with the CLI's own parser. */
const CLI_IMPORTERS = [CLI, 'scripts/docs/']

/**
 * Whether a file is a test or a test helper (`x.test.ts`, `_x.ts`). These may import any package, but no higher layer.
 */
export function isTestFile(path: string): boolean {
  return /\.test\.ts$|(^|\/)_[^/]+\.ts$/.test(path)
}

/** Source text, keyed by repository path. */
export type Sources = Map<string, string>

/** Example programs that users copy and run with their own packages. Nothing imports them. */
const EXCLUDED = ['testnet/examples/clients/**']

/** Reads every source file of the repository. */
export function readSources(): Sources {
  const pattern = '{proto,protocol,node,testnet,scripts}/**/*.{ts,tsx,js,mjs}'
  const files = globSync(pattern, { cwd: ROOT, exclude: ['**/node_modules/**', ...EXCLUDED] })
  return new Map(files.sort().map((file) => [file, readFileSync(join(ROOT, file), 'utf8')]))
}

/** The packages in package.json. Only tests and scripts may import those in `dev`. */
export interface DeclaredPackages {
  all: Set<string>
  dev: Set<string>
}

/** Reads the names of all packages in package.json. */
export function readDeclaredPackages(): DeclaredPackages {
  const { dependencies, devDependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as Record<
    'dependencies' | 'devDependencies',
    Record<string, string>
  >
  const dev = new Set(Object.keys(devDependencies))
  return { all: new Set([...Object.keys(dependencies), ...dev]), dev }
}

const SPECIFIER =
  /(?:^|[\n;])\s*(?:import|export)\b[^'"`;]*?\bfrom\s*['"]([^'"]+)['"]|(?:^|[\n;])\s*import\s*['"]([^'"]+)['"]|\bimport\s*\(\s*['"]([^'"]+)['"]/g

/** A file's import specifiers, including type imports and excluding any in comments. */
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

/** Returns one message per forbidden import, in the form `FILE imports SPECIFIER: REASON`. */
export function checkImports(
  sources: Sources,
  declared: DeclaredPackages,
  exists: (path: string) => boolean
): string[] {
  const problems: string[] = []
  for (const [file, source] of sources) {
    const rule = RULES.find(({ folder }) => file.startsWith(`${folder}/`))
    if (rule === undefined) continue
    for (const specifier of importsOf(source)) {
      const target = resolveImport(file, specifier)
      const reason = ruleViolation(rule, file, target, declared, exists) ?? cliViolation(file, target)
      if (reason !== undefined) problems.push(`${file} imports ${specifier}: ${reason}`)
    }
    if (rule.unreachable !== undefined && !isTestFile(file))
      problems.push(...checkTransitiveImports(sources, file, rule.unreachable))
  }
  return problems
}

function cliViolation(file: string, target: string): string | undefined {
  if (!target.startsWith(CLI) || isTestFile(file) || CLI_IMPORTERS.some((folder) => file.startsWith(folder)))
    return undefined
  return `${CLI} holds only commands; move what is shared to another folder of node/app/`
}

function ruleViolation(
  rule: Rule,
  file: string,
  target: string,
  declared: DeclaredPackages,
  exists: Sources['has']
): string | undefined {
  const isTest = isTestFile(file)
  if (target.startsWith('node:'))
    return isTest || rule.may.includes('node:*') ? undefined : `${rule.folder}/ may not import modules of Node`
  if (!target.startsWith('npm:')) {
    if (!rule.may.some((folder) => target.startsWith(`${folder}/`)))
      return `${rule.folder}/ may import ${rule.may.join(', ')}`
    return exists(target) ? undefined : 'there is no such file (import paths end in .ts)'
  }
  const name = target.slice('npm:'.length)
  if (!declared.all.has(name)) return `${name} is not in package.json`
  if (isTest || file.startsWith('scripts/')) return undefined
  if (declared.dev.has(name) && rule.isPacked !== true) return `${name} is a development dependency`
  return rule.may.includes('npm:*') || rule.may.includes(target)
    ? undefined
    : `${rule.folder}/ may import ${rule.may.join(', ')}`
}

/** Follows a file's transitive imports, and returns the first import chain that reaches a forbidden target. */
function checkTransitiveImports(sources: Sources, start: string, forbidden: string): string[] {
  const chains = new Map<string, string>([[start, start]])
  for (const [file, path] of chains) {
    for (const specifier of importsOf(sources.get(file) ?? '')) {
      const target = resolveImport(file, specifier)
      if (target.startsWith(forbidden))
        return [`${path} → ${specifier}: ${dirname(start)}/ may not reach a package, not even through others`]
      if (sources.has(target) && !chains.has(target)) chains.set(target, `${path} → ${target}`)
    }
  }
  return []
}

if (import.meta.main) {
  const importProblems = checkImports(readSources(), readDeclaredPackages(), (path) => existsSync(join(ROOT, path)))
  for (const line of importProblems) console.error(line)
  process.exitCode = importProblems.length === 0 ? 0 : 1
}
