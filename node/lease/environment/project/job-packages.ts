/** Turns what a project declares into what providers get, or refuses a package that the program needs by its name. */
import { existsSync, globSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join, relative, resolve } from 'node:path'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { declaredRayLines } from '../packages/ray/declared-ray.ts'
import { normalName } from '../packages/requirements.ts'
import { sendLine } from '../packages/supplied.ts'
import { rangeIn, satisfies } from '../packages/version-ranges.ts'
import { indexId, NO_FILE, type Source, type Terms, termsLine } from '../packages/optional-requirements.ts'
import { lockedPackage } from '../packages/locked.ts'
import {
  constraintsAmong,
  type Declared,
  type Indexes,
  nameIn,
  OWN_PACKAGE,
  type ProjectFile,
  pytorchOptions
} from './declared.ts'
import type { ProgramNeeds } from './program/imports.ts'
import {
  BASE_MODULES,
  KNOWN_MODULES,
  packageOf,
  provides,
  REMOVED_MODULES,
  UNLOCKED_MODULES
} from './program/python-modules.ts'

const OWN_RAY = 'it is a custom build, and jobs use only releases of Ray'
/** Where the build of a project usually finds its dependencies. */
const BUILD_FILES = ['setup.py', 'setup.cfg', 'requirements*.txt', 'requirements/*.txt']
const RAY_CONSTRAINT = /^-c ray(?![\w.-])/i
const NAME = /^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/

/** The packages of a job. */
export interface JobPackages {
  /** A requirements file. */
  text: string
  count: number
  /** What providers cannot install, and the program does not import. */
  leftOut: string[]
  /** What is sent beside the working directory. */
  sent: string[]
}

/** Whether providers have the packages that the program is seen to use, as the project declares them. Ray is not compared. */
export function isServedByBase(file: ProjectFile, needs: ProgramNeeds): boolean {
  const { packages } = file
  const providing = (uses: Iterable<string>): Declared[] =>
    packages.filter(({ name }) => name !== OWN_PACKAGE && [...uses].some((use) => provides(name, use)))
  if (providing(needs.commands).length > 0 || limitedImports(file, needs).size > 0) return false
  const imported = providing(needs.imports)
  const reached = withDependencies(namesOf(imported), packages)
  const compared = withDependencies(namesOf(imported.filter(({ name }) => name !== 'ray')), packages)
  const importsBase = [...needs.imports].some((module) => module !== 'swarm' && BASE_MODULES.has(module))
  return packages.every((each) => {
    if (each.problem === undefined && !isOwnRay(each, packages)) return !compared.has(each.name) || isInBase(each)
    if (reached.has(each.name)) return false
    // Without a lock, only a provider can tell whether an import depends on a package of which the project has a fork.
    if (importsBase && each.needs === undefined && isFork(each)) return false
    return each.isGuess !== true || each.folder === '.' || !importsUndeclared(packages, needs)
  })
}

/** Whether the program imports one of the providers' packages that the project does not name. */
function importsUndeclared(packages: readonly Declared[], { imports }: ProgramNeeds): boolean {
  return [...imports].some(
    (module) => module !== 'swarm' && BASE_MODULES.has(module) && !packages.some(({ name }) => provides(name, module))
  )
}

/** Whether the project's Ray or NumPy may differ from that of providers, although `isServedByBase` holds. */
export function mayHaveOtherVersions(file: ProjectFile, needs: ProgramNeeds): boolean {
  const { packages, options, isComplete, preferred } = file
  const { imports } = needs
  const ray = [...rayLinesIn(packages, options, needs), ...(preferred?.['ray'] ? [`ray==${preferred['ray']}`] : [])]
  if (imports.has('ray') && ray.some((line) => !isInBase({ name: 'ray', line: line.replace(/^-c /, '') }))) return true
  if (!imports.has('numpy') || isComplete === true) return false
  // If the project leaves the version of its NumPy open, an old release of a package such as SciPy holds it back.
  const isOpen = packages.some(({ name, line }) => name === 'numpy' && !rangeIn(line).includes('=='))
  return isOpen && packages.some(({ name, line }) => lockedPackage(name) === undefined && /==|<|~=/.test(rangeIn(line)))
}

/** @throws LayerError requirements */
export function jobPackages(file: ProjectFile, dir: string, needs: ProgramNeeds): JobPackages {
  const limited = limitedImports(file, needs)
  const unlisted = [...limited].filter((name) => !file.packages.some((each) => each.name === name))
  const declared = [...file.packages, ...unlisted.map((name): Declared => ({ name, line: name }))].flatMap((each) =>
    each.name === OWN_PACKAGE ? [] : isOwnRay(each, file.packages) ? { ...each, problem: OWN_RAY } : each
  )
  const supplied = namesOf(declared.filter((each) => each.supplied !== undefined))
  // A guessed name may be that of another package.
  const named = declared.filter((each) => each.supplied === undefined || each.isGuess !== true)
  const uploaded = namesOf(named.filter((each) => isUploaded(each, dir, needs)))
  const foreign = named.filter(({ name, problem }) => problem !== undefined && !uploaded.has(name))
  const barred = new Set([...namesOf(foreign), ...uploaded])
  const uses = [...needs.imports, ...needs.commands]
  const isUsed = (each: Declared, among: string[]): boolean =>
    among.some((use) => provides(each.name, use) || modulesOf(each, dir).includes(use))
  // A package that brings back a module may not install on a Python that still has it, and is then skipped.
  const firmUses = uses.filter((use) => !REMOVED_MODULES.has(use))
  // The project does not install a package that it only mentions, so an optional import fails locally too.
  const isOptional = (each: Declared): boolean => each.isMention === true && !each.supplied && !lockedPackage(each.name)
  const eagerUses = [...needs.eagerImports, ...needs.commands]
  const used = declared.filter(
    (each) =>
      each.isRequested === true ||
      (needs.importsByName && each.isMention !== true) ||
      isUsed(each, isOptional(each) ? eagerUses : firmUses)
  )
  const needed = withDependencies(namesOf(used), declared)
  const isLacking = (each: Declared): boolean =>
    each.supplied === undefined && (!each.isMention || !supplied.has(each.name))
  refuse(foreign.filter((each) => needed.has(each.name) && isLacking(each)))
  // Beside other lines, the project's own dependencies are best effort.
  const importsMore =
    declared.every(({ line }) => line === '') && [...needs.firmImports].some((module) => !KNOWN_MODULES.has(module))
  const isNeeded = ({ name, isRequested, isGuess, supplied: own }: Declared): boolean =>
    isRequested === true ||
    (own?.kind === 'project' ? importsMore : isGuess === true || (needed.has(name) && !uploaded.has(name)))
  const installable = declared.filter(
    ({ name, line, problem }) => line !== '' && problem === undefined && (!barred.has(name) || supplied.has(name))
  )
  // These lines have to fit the provider's own Ray too, so its version is in comments. A lock lists what Ray needs.
  const taken = installable.flatMap((each) => {
    if (each.name !== 'ray') return each
    const line = each.line.replace(/\s*[(=<>~!;].*$/, '')
    return each.line.includes('--hash') ? [] : { ...each, line, indexes: needed.has('ray') ? each.indexes : undefined }
  })
  if (taken.length > 0 || importsUndeclared(declared, needs)) refuseUnnamed(foreign)
  const ray = declared.find(({ name }) => name === 'ray' && !barred.has(name))
  // The provider's Ray may replace the locked one, so the packages that only Ray needs may give way to it.
  const besideRay = withDependencies(
    namesOf(used),
    declared.filter(({ name }) => name !== 'ray')
  )
  const isKept = (name: string): boolean => (lockedPackage(name) === undefined ? needed : besideRay).has(name)
  const depended = namesOf(declared.filter(({ isMention }) => isMention !== true))
  const missing = [...namesOf(foreign)].filter((name) => depended.has(name))
  const absent = missing.filter((name) => NAME.test(name))
  const bound = [...Map.groupBy(taken, ({ indexes }) => JSON.stringify(indexes))].filter(([key]) => key !== undefined)
  const pinned = new Set(taken.flatMap(({ indexes }) => indexes?.pinned ?? []))
  const explicit = [...pinned].filter((url) => pytorchOptions(url).length > 0 && file.searched?.includes(url) !== true)
  const { overrides = [] } = file
  const sdists = taken.flatMap(({ name, sdistHash: sha256 }) => (sha256 ? { name, sha256 } : []))
  // Only a provider learns the dependencies that the project's build reports.
  const isBuildNeeded = declared.some((each) => each.supplied?.kind === 'project' && isNeeded(each))
  const imported = isBuildNeeded ? [...needs.eagerImports].map((module) => normalName(packageOf(module))) : []
  // A lock has told what its own packages need.
  const added = declared.filter((each) => file.isComplete && each.isRequested && each.needs === undefined)
  const terms: Terms = {
    needed: [...new Set([...[...namesOf(taken)].filter(isKept), ...imported.filter((name) => NAME.test(name))])],
    ...(added.length === 0 ? {} : { added: [...namesOf(added)].filter((name) => NAME.test(name)) }),
    ...(absent.length === 0 ? {} : { absent }),
    ...(uploaded.size === 0 ? {} : { uploaded: [...uploaded].filter((name) => NAME.test(name) && name !== 'ray') }),
    ...(ray === undefined ? {} : { ray: rangeIn(ray.line).slice(0, 100) }),
    ...(overrides.length === 0 ? {} : { overrides }),
    ...(explicit.length === 0 ? {} : { explicit: explicit.map(indexId) }),
    ...(file.preferred === undefined ? {} : { preferred: file.preferred }),
    ...(file.isLocked === true ? { isLocked: true } : {}),
    ...(file.isExact === true ? { isExact: true } : {}),
    ...(supplied.size > 0 || taken.some(({ indexes }) => indexes?.isFetched) ? suppliedTerms(declared, isNeeded) : {}),
    ...(sdists.length === 0 ? {} : { sdists }),
    sources: bound.map(([, group]) => sourceOf(group[0]?.indexes ?? {}, group.flatMap(boundLines).length))
  }
  const lines = [
    termsLine(terms),
    ...bound.flatMap(([, group]) => group.flatMap(boundLines)),
    ...new Set([
      ...file.options.filter((line) => !RAY_CONSTRAINT.test(line)),
      ...taken.flatMap(({ line, indexes }) => (indexes === undefined ? line : [])),
      // No version is below 0, so no other package can bring these in from an index.
      ...[...barred].flatMap((name) => (NAME.test(name) && name !== 'ray' ? `-c ${name}<0` : [])),
      ...declared.flatMap(({ sentFrom, copyOf }) =>
        sentFrom === undefined ? [] : sendLine({ folder: sentFrom, copyOf })
      ),
      ...rayComments(file, installable, dir, needs)
    ])
  ]
  const count = new Set([...namesOf(ray === undefined ? taken : [...taken, ray]), ...supplied]).size
  const sent = [...namesOf(declared.filter(({ sentFrom }) => sentFrom !== undefined))]
  return {
    text: `${lines.join('\n')}\n`,
    count,
    leftOut: [...(file.programs ?? []), ...missing.filter((name) => !supplied.has(name))],
    sent
  }
}

/** The requirements on Ray and their constraints. Those also hold for a Ray that is imported but not listed. */
function rayLinesIn(packages: readonly Declared[], options: readonly string[], { imports }: ProgramNeeds): string[] {
  const listed = packages.flatMap(({ name, line }) => (name === 'ray' ? line : []))
  const required = listed.length === 0 && imports.has('ray') ? ['ray'] : listed
  return required.length === 0 ? [] : [...required, ...options.filter((line) => RAY_CONSTRAINT.test(line))]
}

function rayComments(file: ProjectFile, installable: readonly Declared[], dir: string, needs: ProgramNeeds): string[] {
  const lines = rayLinesIn(installable, file.options, needs)
  const isBuilt = file.packages.some(({ supplied }) => supplied?.kind === 'project')
  const paths = isBuilt ? globSync(BUILD_FILES, { cwd: dir }).map((path) => join(dir, path)) : []
  const files = paths.filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile())
  return declaredRayLines({
    lines,
    isRequired: installable.some(({ name, isRequested }) => name === 'ray' && isRequested),
    preferred: lines.length > 0 || isBuilt ? file.preferred?.['ray'] : undefined,
    buildFiles: files.map((path) => readFileSync(path, 'latin1')).join('\n')
  })
}

function suppliedTerms(all: readonly Declared[], isNeeded: (each: Declared) => boolean): Terms {
  const supplied = all.flatMap((each) => (each.supplied ? { ...each.supplied, isNeeded: isNeeded(each) } : []))
  // An older provider can still install from a private index that it uses itself.
  return { supplied, needsBuilds: all.some((each) => each.supplied && each.problem !== undefined && isNeeded(each)) }
}

/** The imported packages that providers have in a version which a constraint or an override excludes. */
function limitedImports({ options, overrides = [] }: ProjectFile, { imports }: ProgramNeeds): Set<string> {
  const lines = [...constraintsAmong(options), ...overrides]
  const limits = lines.map((line) => ({ name: nameIn(line), line }))
  const isImported = (name: string): boolean => name !== 'ray' && [...imports].some((use) => provides(name, use))
  return namesOf(limits.filter((each) => isImported(each.name) && !isInBase(each)))
}

function refuse(packages: readonly Declared[]): void {
  if (packages.length === 0) return
  const reasons = [...Map.groupBy(packages, ({ name }) => name)].map(([name, [first]]) => `${name} (${first?.problem})`)
  throw new LayerError(
    LayerErrorCode.requirements,
    `the program needs ${reasons.join(', ')}. A package of the same name from a provider's index is not a substitute`
  )
}

/** Any package that is installed may depend on one of these, and would bring in the index's package of its true name. */
function refuseUnnamed(foreign: readonly Declared[]): void {
  const unnamed = foreign.flatMap(({ name, problem, isGuess }) => (isGuess === true ? `${name} (${problem})` : []))
  if (unnamed.length === 0) return
  throw new LayerError(
    LayerErrorCode.requirements,
    `the line for ${unnamed.join(', ')} does not name its package, so one from an index could take its place as a dependency. Write the line as \`NAME @ ADDRESS\``
  )
}

function namesOf(packages: readonly Declared[]): Set<string> {
  return new Set(packages.map(({ name }) => name))
}

function withDependencies(names: Set<string>, all: readonly Declared[]): Set<string> {
  const byName = Map.groupBy(all, ({ name }) => name)
  // The set grows while it is worked off.
  for (const name of names)
    for (const { needs = [] } of byName.get(name) ?? []) for (const each of needs) names.add(each)
  return names
}

/** The places in a package's folder that can hold its modules. */
function rootsOf({ folder }: Declared, dir: string): string[] {
  if (folder === undefined) return []
  const roots = [resolve(dir, folder), resolve(dir, folder, 'src')]
  return roots.filter((root) => existsSync(root) && statSync(root).isDirectory())
}

/** The modules in a package's folder, whose names can differ from its own. */
function modulesOf(declared: Declared, dir: string): string[] {
  if (declared.folder === '.') return []
  return rootsOf(declared, dir).flatMap((root) =>
    readdirSync(root).flatMap((name) =>
      name.endsWith('.py') ? name.slice(0, -3) : existsSync(join(root, name, '__init__.py')) ? name : []
    )
  )
}

/** Whether the program finds a package in the working directory, without an installation. */
function isUploaded(declared: Declared, dir: string, { roots, changesPath }: ProgramNeeds): boolean {
  const inside = rootsOf(declared, dir).filter((root) => !relative(dir, root).startsWith('..'))
  const isFound = (root: string): boolean => root === resolve(dir) || roots.includes(root)
  // A package that providers have would be found instead, if the program's own path does not lead to it after all.
  return inside.some(isFound) || (changesPath && inside.length > 0 && lockedPackage(declared.name) === undefined)
}

/** Whether providers have a package just as the project asks for it. */
function isInBase({ name, line, indexes }: Declared): boolean {
  const own = lockedPackage(name)
  if (indexes !== undefined) return own?.hashes.some((hash) => line.includes(hash)) === true
  if (own === undefined) return ![...UNLOCKED_MODULES].some((module) => provides(name, module))
  return satisfies(own.version, rangeIn(line))
}

/** Whether a package that providers cannot install has the name of one that they have. */
function isFork({ name, isMention }: Declared): boolean {
  return isMention !== true && lockedPackage(name) !== undefined
}

/** Whether providers have a version that fits, but perhaps not from the package's source. */
function mayBeRebuild(declared: Declared): boolean {
  const own = lockedPackage(declared.name)
  return own !== undefined && satisfies(own.version, rangeIn(declared.line)) && !isInBase(declared)
}

/** Whether a package is a Ray that is not PyPI's. An index that also serves Ray's dependencies is taken for a mirror. */
function isOwnRay(ray: Declared, all: readonly Declared[]): boolean {
  const { name, line, indexes, needs = [] } = ray
  if (name !== 'ray' || indexes === undefined || isInBase(ray)) return false
  if (rangeIn(line).includes('+') || (line.includes('--hash') && mayBeRebuild(ray))) return true
  const isMirror = all.some((each) => needs.includes(each.name) && each.indexes?.pinned === indexes.pinned)
  return indexes.pinned !== undefined && !isMirror
}

function sourceOf({ pinned, main = [], extra = [], isFetched }: Indexes, lines: number): Source {
  const fetched = isFetched === true ? { isFetched } : {}
  if (pinned !== undefined) return { lines, pinned: indexId(pinned), ...fetched }
  return main.length + extra.length === 0
    ? { lines }
    : { lines, main: main.map(indexId), extra: extra.map(indexId), ...fetched }
}

/** Without a hash, nothing proves that a file is from the line's index. PyTorch's index goes with the job. */
function boundLines(declared: Declared): string[] {
  const { name, line, indexes = {} } = declared
  const isProved =
    line.includes('--hash=') || Object.keys(indexes).length === 0 || pytorchOptions(indexes.pinned).length > 0
  const own = isProved ? line : `${line} --hash=sha256:${NO_FILE}`
  // A provider of 0.3.0 would take its own copy.
  const isAtRisk = mayBeRebuild(declared) && pytorchOptions(indexes.pinned).length === 0
  return isAtRisk ? [own, `-c ${name}<0`] : [own]
}
