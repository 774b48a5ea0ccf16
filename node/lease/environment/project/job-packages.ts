/**
 * Turns a project's declared packages into the requirements file that providers get. If the program needs a package
 * that they cannot install, throws an error that names it.
 *
 * The "base" is the set of packages that every provider has preinstalled, and `lockedPackage` looks a name up in it. A
 * "supplied" package is sent with the job for the provider to install. An "uploaded" package is imported straight from
 * the working directory. `Terms` is metadata for the provider, in a comment line of the requirements file.
 */
import { existsSync, globSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { declaredRayLines } from '../packages/ray/declared-ray.ts'
import { normalName } from '../packages/requirements.ts'
import { sendLine } from '../packages/supplied.ts'
import { rangeIn, satisfies } from '../packages/version-ranges.ts'
import { indexId, NO_FILE, type Source, type Terms, termsLine } from '../packages/optional-requirements.ts'
import { lockedPackage } from '../packages/locked.ts'
import {
  constraintsAmong,
  type DeclaredPackage,
  type Indexes,
  requirementName,
  SWARM_CLIENT_PACKAGE,
  type ProjectFile,
  pytorchOptions
} from './declared.ts'
import type { ProgramNeeds } from './program/imports.ts'
import {
  BASE_MODULES,
  KNOWN_MODULES,
  packageOf,
  packageProvides,
  REMOVED_MODULES,
  UNLOCKED_MODULES
} from './program/python-modules.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'

const CUSTOM_RAY_PROBLEM = 'it is a custom build, and jobs use only releases of Ray'
/** The files in which a project's build usually finds its dependencies. */
const BUILD_FILES = ['setup.py', 'setup.cfg', 'requirements*.txt', 'requirements/*.txt']
const RAY_CONSTRAINT = /^-c ray(?![\w.-])/i
const VALID_NAME = /^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/

/** The packages of a job. */
export interface JobPackages {
  /** The text of the requirements file. */
  text: string
  count: number
  /** The packages that providers cannot install, and that the program does not import. */
  leftOut: string[]
  /** The packages that are uploaded in addition to the working directory. */
  sent: string[]
}

/**
 * Whether the base has every package that the program is known to use, as the project declares it. Ray's version is not
 * compared.
 */
export function isServedByBase(file: ProjectFile, needs: ProgramNeeds): boolean {
  const { packages } = file
  const packagesProviding = (uses: Iterable<string>): DeclaredPackage[] =>
    packages.filter(({ name }) => name !== SWARM_CLIENT_PACKAGE && [...uses].some((use) => packageProvides(name, use)))
  if (packagesProviding(needs.commands).length > 0 || importsConflictingWithBase(file, needs).size > 0) return false
  const imported = packagesProviding(needs.imports)
  const reachableNames = withDependencies(namesOf(imported), packages)
  const reachableWithoutRay = withDependencies(namesOf(imported.filter(({ name }) => name !== 'ray')), packages)
  const importsBase = [...needs.imports].some((module) => module !== 'swarm' && BASE_MODULES.has(module))
  return packages.every((each) => {
    if (each.problem === undefined && !isCustomRay(each, packages))
      return !reachableWithoutRay.has(each.name) || isInBase(each)
    if (reachableNames.has(each.name)) return false
    // Without a lock, only a provider can determine whether an import depends on a package that the project has forked.
    if (importsBase && each.needs === undefined && isFork(each)) return false
    return each.isGuess !== true || each.folder === '.' || !importsUndeclared(packages, needs)
  })
}

/** Whether the program imports a base package that the project does not declare. */
function importsUndeclared(packages: readonly DeclaredPackage[], { imports }: ProgramNeeds): boolean {
  return [...imports].some(
    (module) =>
      module !== 'swarm' && BASE_MODULES.has(module) && !packages.some(({ name }) => packageProvides(name, module))
  )
}

/** Whether the project's Ray or NumPy version may differ from the base's, even though `isServedByBase` is true. */
export function mayHaveOtherVersions(file: ProjectFile, needs: ProgramNeeds): boolean {
  const { packages, options, isComplete, preferred } = file
  const { imports } = needs
  const ray = [...rayLinesIn(packages, options, needs), ...(preferred?.['ray'] ? [`ray==${preferred['ray']}`] : [])]
  if (imports.has('ray') && ray.some((line) => !isInBase({ name: 'ray', line: line.replace(/^-c /, '') }))) return true
  if (!imports.has('numpy') || isComplete === true) return false
  // If the project does not pin NumPy, an old release of a package such as SciPy can force an older NumPy.
  const isNumpyUnpinned = packages.some(({ name, line }) => name === 'numpy' && !rangeIn(line).includes('=='))
  return (
    isNumpyUnpinned &&
    packages.some(({ name, line }) => lockedPackage(name) === undefined && /==|<|~=/.test(rangeIn(line)))
  )
}

/** @throws LayerError requirements */
export function jobPackages(
  file: ProjectFile,
  dir: string,
  needs: ProgramNeeds,
  oldPython?: Terms['oldPython']
): JobPackages {
  const conflictingNames = importsConflictingWithBase(file, needs)
  const unlisted = [...conflictingNames].filter((name) => !file.packages.some((each) => each.name === name))
  const declared = [...file.packages, ...unlisted.map((name): DeclaredPackage => ({ name, line: name }))].flatMap(
    (each) =>
      each.name === SWARM_CLIENT_PACKAGE
        ? []
        : isCustomRay(each, file.packages)
          ? { ...each, problem: CUSTOM_RAY_PROBLEM }
          : each
  )
  const supplied = namesOf(declared.filter((each) => each.supplied !== undefined))
  // If a supplied package's name is only guessed from its repository or folder, that name may belong to another
  // package, so ignore it here.
  const reliablyNamed = declared.filter((each) => each.supplied === undefined || each.isGuess !== true)
  const uploaded = namesOf(reliablyNamed.filter((each) => isImportableFromWorkingDir(each, dir, needs)))
  const uninstallable = reliablyNamed.filter(({ name, problem }) => problem !== undefined && !uploaded.has(name))
  const forbiddenNames = new Set([...namesOf(uninstallable), ...uploaded])
  const uses = [...needs.imports, ...needs.commands]
  const isUsed = (each: DeclaredPackage, usedNames: string[]): boolean =>
    usedNames.some((use) => packageProvides(each.name, use) || modulesOf(each, dir).includes(use))
  // A package that restores a removed standard library module may not install on a Python that still has the module. It
  // is then skipped.
  const requiredUses = uses.filter((use) => !REMOVED_MODULES.has(use))
  // The project does not install a package for which it only configures a source, so an optional import of it fails
  // locally too.
  const isOptional = (each: DeclaredPackage): boolean =>
    each.isMention === true && !each.supplied && !lockedPackage(each.name)
  const eagerUses = [...needs.eagerImports, ...needs.commands]
  const used = declared.filter(
    (each) =>
      each.isRequested === true ||
      (needs.importsByName && each.isMention !== true) ||
      isUsed(each, isOptional(each) ? eagerUses : requiredUses)
  )
  const needed = withDependencies(namesOf(used), declared)
  const isLacking = (each: DeclaredPackage): boolean =>
    each.supplied === undefined && (!each.isMention || !supplied.has(each.name))
  rejectUninstallable(uninstallable.filter((each) => needed.has(each.name) && isLacking(each)))
  // If there are other requirement lines, the project's own dependencies are best effort.
  const dependsOnProjectBuild =
    declared.every(({ line }) => line === '') && [...needs.firmImports].some((module) => !KNOWN_MODULES.has(module))
  const isNeeded = ({ name, isRequested, isGuess, supplied: suppliedAs }: DeclaredPackage): boolean =>
    isRequested === true ||
    (suppliedAs?.kind === 'project'
      ? dependsOnProjectBuild
      : isGuess === true || (needed.has(name) && !uploaded.has(name)))
  const installable = declared.filter(
    ({ name, line, problem }) =>
      line !== '' && problem === undefined && (!forbiddenNames.has(name) || supplied.has(name))
  )
  // These lines must also work with the provider's own Ray, so Ray's version is moved to comments (see `rayComments`).
  // A locked Ray line, which has hashes, is dropped, since the lock already lists Ray's dependencies.
  const included = installable.flatMap((each) => {
    if (each.name !== 'ray') return each
    const line = each.line.replace(/\s*[(=<>~!;].*$/, '')
    return each.line.includes('--hash') ? [] : { ...each, line, indexes: needed.has('ray') ? each.indexes : undefined }
  })
  if (included.length > 0 || importsUndeclared(declared, needs)) rejectGuessedNames(uninstallable)
  const ray = declared.find(({ name }) => name === 'ray' && !forbiddenNames.has(name))
  // The provider's Ray may replace the locked one, so the packages that only Ray needs may be replaced too.
  const neededWithoutRay = withDependencies(
    namesOf(used),
    declared.filter(({ name }) => name !== 'ray')
  )
  const mustKeepVersion = (name: string): boolean =>
    (lockedPackage(name) === undefined ? needed : neededWithoutRay).has(name)
  const dependencyNames = namesOf(declared.filter(({ isMention }) => isMention !== true))
  const missing = [...namesOf(uninstallable)].filter((name) => dependencyNames.has(name))
  const absent = missing.filter((name) => VALID_NAME.test(name))
  const sourceGroups = [...Map.groupBy(included, ({ indexes }) => JSON.stringify(indexes))].filter(
    ([key]) => key !== undefined
  )
  const pinnedIndexUrls = new Set(included.flatMap(({ indexes }) => indexes?.pinned ?? []))
  const explicitIndexUrls = [...pinnedIndexUrls].filter(
    (url) => pytorchOptions(url).length > 0 && file.searched?.includes(url) !== true
  )
  const { overrides = [] } = file
  const sdists = included.flatMap(({ name, sdistHash: sha256 }) => (sha256 ? { name, sha256 } : []))
  // Only a provider learns the dependencies that the project's build reports.
  const isBuildNeeded = declared.some((each) => each.supplied?.kind === 'project' && isNeeded(each))
  const imported = isBuildNeeded ? [...needs.eagerImports].map((module) => normalName(packageOf(module))) : []
  // A lock lists the dependencies of its own packages, so a package without `needs` was added by the user.
  const added = declared.filter((each) => file.isComplete && each.isRequested && each.needs === undefined)
  const terms: Terms = {
    needed: [
      ...new Set([
        ...[...namesOf(included)].filter(mustKeepVersion),
        ...imported.filter((name) => VALID_NAME.test(name))
      ])
    ],
    ...(added.length === 0 ? {} : { added: [...namesOf(added)].filter((name) => VALID_NAME.test(name)) }),
    ...(absent.length === 0 ? {} : { absent }),
    ...(uploaded.size === 0
      ? {}
      : { uploaded: [...uploaded].filter((name) => VALID_NAME.test(name) && name !== 'ray') }),
    ...(ray === undefined ? {} : { ray: rangeIn(ray.line).slice(0, 100) }),
    ...(overrides.length === 0 ? {} : { overrides }),
    ...(explicitIndexUrls.length === 0 ? {} : { explicit: explicitIndexUrls.map(indexId) }),
    ...(file.preferred === undefined ? {} : { preferred: file.preferred }),
    ...(oldPython === undefined ? {} : { oldPython }),
    ...(file.isLocked === true ? { isLocked: true } : {}),
    ...(file.isExact === true ? { isExact: true } : {}),
    ...(supplied.size > 0 || included.some(({ indexes }) => indexes?.isFetched)
      ? suppliedTerms(declared, isNeeded)
      : {}),
    ...(sdists.length === 0 ? {} : { sdists }),
    sources: sourceGroups.map(([, group]) => sourceOf(group[0]?.indexes ?? {}, group.flatMap(sourceBoundLines).length))
  }
  const lines = [
    termsLine(terms),
    ...sourceGroups.flatMap(([, group]) => group.flatMap(sourceBoundLines)),
    ...new Set([
      ...file.options.filter((line) => !RAY_CONSTRAINT.test(line)),
      ...included.flatMap(({ line, indexes }) => (indexes === undefined ? line : [])),
      // No version is below 0, so no other package can pull these in from an index.
      ...[...forbiddenNames].flatMap((name) => (VALID_NAME.test(name) && name !== 'ray' ? `-c ${name}<0` : [])),
      ...declared.flatMap(({ sentFrom, copyOf }) =>
        sentFrom === undefined ? [] : sendLine({ folder: sentFrom, copyOf })
      ),
      ...rayComments(file, installable, dir, needs)
    ])
  ]
  const count = new Set([...namesOf(ray === undefined ? included : [...included, ray]), ...supplied]).size
  const sent = [...namesOf(declared.filter(({ sentFrom }) => sentFrom !== undefined))]
  return {
    text: `${lines.join('\n')}\n`,
    count,
    leftOut: [...(file.programs ?? []), ...missing.filter((name) => !supplied.has(name))],
    sent
  }
}

/** Ray's requirement and constraint lines. The constraints also apply if Ray is imported but not listed. */
function rayLinesIn(
  packages: readonly DeclaredPackage[],
  options: readonly string[],
  { imports }: ProgramNeeds
): string[] {
  const listed = packages.flatMap(({ name, line }) => (name === 'ray' ? line : []))
  const required = listed.length === 0 && imports.has('ray') ? ['ray'] : listed
  return required.length === 0 ? [] : [...required, ...options.filter((line) => RAY_CONSTRAINT.test(line))]
}

/** The comment lines that tell a provider which Ray version the project asks for. */
function rayComments(
  file: ProjectFile,
  installable: readonly DeclaredPackage[],
  dir: string,
  needs: ProgramNeeds
): string[] {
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

function suppliedTerms(all: readonly DeclaredPackage[], isNeeded: (each: DeclaredPackage) => boolean): Terms {
  const supplied = all.flatMap((each) => (each.supplied ? { ...each.supplied, isNeeded: isNeeded(each) } : []))
  // A package from a private index has no `problem`, since a provider that uses that index can still install it.
  return { supplied, needsBuilds: all.some((each) => each.supplied && each.problem !== undefined && isNeeded(each)) }
}

/** The imported packages whose base version a constraint or an override excludes. */
function importsConflictingWithBase({ options, overrides = [] }: ProjectFile, { imports }: ProgramNeeds): Set<string> {
  const lines = [...constraintsAmong(options), ...overrides]
  const limits = lines.map((line) => ({ name: requirementName(line), line }))
  const isImported = (name: string): boolean => name !== 'ray' && [...imports].some((use) => packageProvides(name, use))
  return namesOf(limits.filter((each) => isImported(each.name) && !isInBase(each)))
}

function rejectUninstallable(packages: readonly DeclaredPackage[]): void {
  if (packages.length === 0) return
  const reasons = [...Map.groupBy(packages, ({ name }) => name)].map(([name, [first]]) => `${name} (${first?.problem})`)
  throw new LayerError(
    LayerErrorCode.requirements,
    `the program needs ${reasons.join(', ')}. A package of the same name from a provider's index is not a substitute`
  )
}

/**
 * Rejects packages whose names are only guessed. Any installed package may depend on one by its real name, and would
 * then pull in the index's package of that name.
 */
function rejectGuessedNames(uninstallable: readonly DeclaredPackage[]): void {
  const unnamed = uninstallable.flatMap(({ name, problem, isGuess }) =>
    isGuess === true ? `${name} (${problem})` : []
  )
  if (unnamed.length === 0) return
  throw new LayerError(
    LayerErrorCode.requirements,
    `the line for ${unnamed.join(', ')} does not name its package, so one from an index could take its place as a dependency. Write the line as \`NAME @ ADDRESS\``
  )
}

function namesOf(packages: readonly DeclaredPackage[]): Set<string> {
  return new Set(packages.map(({ name }) => name))
}

function withDependencies(names: Set<string>, all: readonly DeclaredPackage[]): Set<string> {
  const byName = Map.groupBy(all, ({ name }) => name)
  // Names that are added to the set during iteration are visited too.
  for (const name of names)
    for (const { needs = [] } of byName.get(name) ?? []) for (const each of needs) names.add(each)
  return names
}

/** The directories in a package's folder that can contain its modules. */
function rootsOf({ folder }: DeclaredPackage, dir: string): string[] {
  if (folder === undefined) return []
  const roots = [resolve(dir, folder), resolve(dir, folder, 'src')]
  return roots.filter((root) => existsSync(root) && statSync(root).isDirectory())
}

/** The modules in a package's folder, whose names can differ from the package name. */
function modulesOf(declared: DeclaredPackage, dir: string): string[] {
  if (declared.folder === '.') return []
  return rootsOf(declared, dir).flatMap((root) =>
    readdirSync(root).flatMap((name) =>
      name.endsWith('.py') ? name.slice(0, -3) : existsSync(join(root, name, '__init__.py')) ? name : []
    )
  )
}

/** Whether the program can import a package from the working directory, without installing it. */
function isImportableFromWorkingDir(
  declared: DeclaredPackage,
  dir: string,
  { roots, changesPath }: ProgramNeeds
): boolean {
  const rootsInWorkingDir = rootsOf(declared, dir).filter((root) => isWithin(root, resolve(dir)))
  const isOnImportPath = (root: string): boolean => root === resolve(dir) || roots.includes(root)
  // Trust a modified `sys.path` only for packages that the base lacks. If the path is wrong, the base's package would
  // silently be imported instead.
  return (
    rootsInWorkingDir.some(isOnImportPath) ||
    (changesPath && rootsInWorkingDir.length > 0 && lockedPackage(declared.name) === undefined)
  )
}

/** Whether the base has a package exactly as the project requires it. */
function isInBase({ name, line, indexes }: DeclaredPackage): boolean {
  const basePackage = lockedPackage(name)
  if (indexes !== undefined) return basePackage?.hashes.some((hash) => line.includes(hash)) === true
  if (basePackage === undefined) return ![...UNLOCKED_MODULES].some((module) => packageProvides(name, module))
  return satisfies(basePackage.version, rangeIn(line))
}

/** Whether a package that providers cannot install has the same name as a base package. */
function isFork({ name, isMention }: DeclaredPackage): boolean {
  return isMention !== true && lockedPackage(name) !== undefined
}

/** Whether the base has a matching version, but possibly not from the package's declared source. */
function mayBeRebuild(declared: DeclaredPackage): boolean {
  const basePackage = lockedPackage(declared.name)
  return basePackage !== undefined && satisfies(basePackage.version, rangeIn(declared.line)) && !isInBase(declared)
}

/**
 * Whether a package is a custom Ray build rather than PyPI's. An index that also serves Ray's dependencies is assumed
 * to be a mirror.
 */
function isCustomRay(ray: DeclaredPackage, all: readonly DeclaredPackage[]): boolean {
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

/**
 * The requirement lines of a package that is bound to a source. A line without a hash gets a placeholder, since nothing
 * else proves that a file came from its index. PyTorch's index needs none, because the job adds that index itself.
 */
function sourceBoundLines(declared: DeclaredPackage): string[] {
  const { name, line, indexes = {} } = declared
  const isVerifiable =
    line.includes('--hash=') || Object.keys(indexes).length === 0 || pytorchOptions(indexes.pinned).length > 0
  const hashedLine = isVerifiable ? line : `${line} --hash=sha256:${NO_FILE}`
  // Providers drop this constraint. Reruns compare the text, so without it they would repeat finished maps and steps.
  const mayUseBaseCopy = mayBeRebuild(declared) && pytorchOptions(indexes.pinned).length === 0
  return mayUseBaseCopy ? [hashedLine, `-c ${name}<0`] : [hashedLine]
}
