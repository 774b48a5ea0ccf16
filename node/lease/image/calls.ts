/**
 * Decides how a Python function called through `swarm.job` or `swarm.map` starts in an image that has an ENTRYPOINT.
 */
import { posix } from 'node:path'
import { readFromLayers, realPathIn } from './layer-files.ts'
import type { ImageSettings } from './settings.ts'

/** The client uploads this folder with each call. */
export const CALL_FOLDER = '_swarm_call'

/** Limits on how many files an image can make a provider read. */
const MAX_ENTRYPOINT_ARGS = 6
const MAX_PATH_ENTRIES = 16

/** Programs that run their arguments as a command: `tini --`, `conda run -n env`. */
const WRAPPER_COMMAND =
  /(\s--|(^|[\s/])(tini|dumb-init|env)( -\w+)*|(conda|mamba|uv|poetry|pixi) run( -[\w-]+( [\w/]\S*)?)*)$/
/**
 * Matches a script line that runs the script's arguments: `exec "$@"`, `exec gosu app "$@"`, `conda run -n env "$@"`.
 */
const RUNS_ITS_ARGUMENTS =
  /(^|[;&|]|\bexec|\beval|\s--|\b(gosu|su-exec) \S{1,40}|\b(conda|mamba|uv|poetry|pixi) run\b.{0,200})[ \t]{0,40}"?\$\{?[@*]/m

/**
 * Whether the ENTRYPOINT only sets up an environment and then runs its arguments, rather than being the application
 * itself.
 */
export function isWrapper({ entrypoint, variables, folder }: ImageSettings, layers: readonly string[]): boolean {
  const folders = [folder, ...(variables['PATH'] ?? '/usr/local/bin:/usr/bin:/bin').split(':', MAX_PATH_ENTRIES)]
  const scripts = entrypoint
    .slice(0, MAX_ENTRYPOINT_ARGS)
    .flatMap((word) => folders.map((each) => posix.resolve('/', each, word)))
    .map((path) => readFromLayers(layers, realPathIn(layers, path).slice(1)))
    .filter((text) => !text.includes('\0'))
  return (
    WRAPPER_COMMAND.test(entrypoint.join(' ')) ||
    [...entrypoint, ...scripts].some((text) => RUNS_ITS_ARGUMENTS.test(text.replaceAll('\\\n', ' ')))
  )
}

/**
 * Returns an entry point that execs a `python …` command with the given interpreter instead, since many images have
 * only `python3`.
 */
export function pythonShimEntrypoint(python: string): string[] {
  return [python, '-Sc', 'import os, sys; os.execv(sys.executable, [sys.executable, *sys.argv[2:]])']
}
