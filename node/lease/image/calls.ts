/** How the function of `swarm.job` or `swarm.map` starts in an image that has an ENTRYPOINT. */
import { posix } from 'node:path'
import { readFromLayers, realPathIn } from './layer-files.ts'
import type { ImageSettings } from './settings.ts'

/** The client uploads this folder with each call. */
export const CALL_FOLDER = '_swarm_call'

/** Bound how many files an image can make a provider read. */
const MAX_WORDS = 6
const MAX_FOLDERS = 16

/** Programs that run their arguments as a command: `tini --`, `conda run -n env`. */
const WRAPPER = /(\s--|(^|[\s/])(tini|dumb-init|env)( -\w+)*|(conda|mamba|uv|poetry|pixi) run( -[\w-]+( [\w/]\S*)?)*)$/
/** A line of a script that does so: `exec "$@"`, `exec gosu app "$@"`, `conda run -n env "$@"`. */
const PASSES_ON =
  /(^|[;&|]|\bexec|\beval|\s--|\b(gosu|su-exec) \S{1,40}|\b(conda|mamba|uv|poetry|pixi) run\b.{0,200})[ \t]{0,40}"?\$\{?[@*]/m

/** Whether the ENTRYPOINT prepares an environment and then runs its arguments. Any other is a program of its own. */
export function isWrapper({ entrypoint, variables, folder }: ImageSettings, layers: readonly string[]): boolean {
  const folders = [folder, ...(variables['PATH'] ?? '/usr/local/bin:/usr/bin:/bin').split(':', MAX_FOLDERS)]
  const scripts = entrypoint
    .slice(0, MAX_WORDS)
    .flatMap((word) => folders.map((each) => posix.resolve('/', each, word)))
    .map((path) => readFromLayers(layers, realPathIn(layers, path).slice(1)))
    .filter((text) => !text.includes('\0'))
  return (
    WRAPPER.test(entrypoint.join(' ')) ||
    [...entrypoint, ...scripts].some((text) => PASSES_ON.test(text.replaceAll('\\\n', ' ')))
  )
}

/** An entry point that runs `python …` with another Python, since many images have only `python3`. */
export function inPlaceOfPython(python: string): string[] {
  return [python, '-Sc', 'import os, sys; os.execv(sys.executable, [sys.executable, *sys.argv[2:]])']
}
