/** Whether a tool on this machine would run or obey a returned file without being told to. No IO. */
import { basename, dirname } from 'node:path'
import { parentsOf } from '../../files/tree/disk.ts'
import { fold } from './protection.ts'

/** Files that an interpreter, a build tool, an installer or a coding agent runs or obeys. */
const CODE_EXTENSION =
  /\.(py[cdiwxz]?|ipynb|(ba|z|k|c|fi)?sh|command|ps1|bat|cmd|[cm]?[jt]sx?|rb|pl|php|lua|r|jl|go|rs|java|jar|scala|swift|c|cc|cpp|cuh?|h|hpp|so|dylib|dll|exe|whl|egg|mk|cmake|smk|nf|nix|sbatch|slurm|desktop)$/
const CODE_NAME =
  /^((gnu)?makefile|justfile|snakefile|dockerfile|pipfile|head|cmakelists\.txt|(pyproject|uv|pixi|cargo|mise)\.toml|(uv|poetry|pixi)\.lock|setup\.cfg|(tox|pytest)\.ini|package\.json|(dvc|environment|taskfile|(docker-)?compose)\.ya?ml|requirements.*\.txt|(agents|claude)\.md)$/
/** Test runners, coding agents and Node.js search all of a project for these. */
const FOUND_ANYWHERE =
  /\/(conftest\.py|test_[^/]*\.py|[^/]*_test\.py|(agents|claude)\.md|(node_modules|__pycache__)\/.*)$/
const PYTHON_MODULE = /\.(py[cdw]?|so)$/
const IDENTIFIER = /^[\p{L}_][\p{L}\p{N}_]*$/u
const CACHE = /\/\.(cache|\w+_cache|ipynb_checkpoints|hypothesis|dvc\/(cache|tmp))(\/|$)/
/** Hidden names in which tools record runs. Any other hidden name may be a tool's settings. */
const RUN_RECORD = /^\.(coverage(\..*)?|hydra|aim|neptune|snakemake|nextflow(\.log.*)?|.*\.(log|lock|done|stamp))$/

export function isCode(path: string): boolean {
  const name = fold(basename(path))
  return CODE_EXTENSION.test(name) || CODE_NAME.test(name)
}

export function isInCache(path: string): boolean {
  return CACHE.test(path)
}

/**
 * A copy of the code in a run's directory, as wandb and MLflow save it, is not loaded.
 * @param codeFolders the directories in which the user works or has code
 */
export function isLoadedCode(path: string, codeFolders: ReadonlySet<string>): boolean {
  if (FOUND_ANYWHERE.test(fold(path))) return true
  let folder = dirname(path)
  if (codeFolders.has(folder)) return isCode(path)
  if (!PYTHON_MODULE.test(fold(path))) return false
  // `numpy/__init__.py` or `google/protobuf.py` beside a program takes the place of the installed package.
  const isPackage = fold(basename(path)).startsWith('__init__.')
  while (IDENTIFIER.test(basename(folder))) {
    folder = dirname(folder)
    if (codeFolders.has(folder)) return true
    if (!isPackage) break
  }
  return false
}

/** Whether it is, or lies in, a hidden entry of one of the `codeFolders`, such as `.envrc` or `.vscode`. */
export function isLoadedSetting(path: string, codeFolders: ReadonlySet<string>): boolean {
  const isSetting = (step: string): boolean =>
    codeFolders.has(dirname(step)) &&
    !codeFolders.has(step) &&
    fold(basename(step)).startsWith('.') &&
    !RUN_RECORD.test(basename(step))
  return [...parentsOf(path), path].some((step) => isSetting(step) && !isInCache(path.slice(dirname(step).length)))
}
