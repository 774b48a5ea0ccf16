/**
 * Generates a project whose script changes its modules, calls functions and prints what they give.
 * `python main.py local` makes the same calls without Swarm, each in a fork, so that they change as little as remote ones.
 */
import { createRng, type Rng } from '../../protocol/rng.ts'
import * as python from './_call-definitions.ts'

export interface ProjectOptions {
  calls: number
  /** Whether the script ends with a map. */
  hasMap: boolean
  hasNumpy: boolean
}

const IMPORTS = `import array, collections, dataclasses, datetime, decimal, fractions, functools, json, os, pathlib
import subprocess, sys, types, uuid
from show import show
sys.path.append(os.path.abspath("../outside"))
GLOBAL = 0`

const SWARM = `if sys.argv[1] == "swarm":
    import swarm`

/** Modules use it too, where it imports Swarm while they are being imported. */
const JOBS = `import sys

NEEDS = {"ray": "none", "cpus": 1, "memory": "500MB", "timeouts": {"bids": "50s", "start": "110s"}}

def job(function):
    if sys.argv[1:] == ["local"]:
        return function
    import swarm
    return swarm.job(**NEEDS)(function)
`

const REPORT = `def report(work):
    if sys.argv[1] == "local" and os.fork():
        return os.wait()
    try:
        for each in work():
            print(ascii(show(each)), flush=True)
    except Exception as error:
        print("raised", ascii(show(error)), flush=True)
    if sys.argv[1] == "local":
        os._exit(0)

def each(function, items):
    return map(function, items) if sys.argv[1] == "local" else swarm.map(function, items, **NEEDS)`

/** The files, by their paths from the working directory. */
export function generateProject(seed: number, { calls, hasMap, hasNumpy }: ProjectOptions): Record<string, string> {
  const rng = createRng(seed)
  const home = pick(rng, ['main.py', 'main.py', 'kit/parts.py', '../outside/parts.py'])
  const writer = new Writer(rng, home === 'main.py' ? '' : 'parts.', hasNumpy)
  const future = pick(rng, ['', 'from __future__ import annotations\n'])
  const definitions = { 'main.py': python.DEFINITIONS, 'kit/parts.py': 'from kit import parts' }[home] ?? 'import parts'
  const early = shuffled(rng, [SWARM, 'import model', ...writer.some(python.CHANGES, 3, true)])
  const steps = Array.from({ length: calls }, (_, number) => writer.call(`call_${number}`))
  const main = [
    `${future}${IMPORTS}`,
    hasNumpy ? 'import numpy as np' : '',
    ...shuffled(rng, [pick(rng, [SWARM, '']), 'import config', definitions]),
    ...early,
    'from config import SETTINGS\nfrom jobs import NEEDS, job',
    REPORT,
    ...steps,
    hasMap ? writer.map() : ''
  ]
  return {
    'config.py': `${pick(rng, ['', `import sys\nif sys.argv[1:] != ["local"]:\n    import swarm\n`])}${python.CONFIG}`,
    'model.py': python.MODEL,
    'lazy.py': 'import config\nNAME = config.NAME\ndef read():\n    return NAME, config.RATE\n',
    'jobs.py': JOBS,
    'show.py': python.SHOW,
    'kit/__init__.py': '',
    [home]: `${future}${python.DEFINITIONS}`,
    'main.py': `${main.join('\n\n')}\n`
  }
}

class Writer {
  readonly #rng: Rng
  readonly #prefix: string
  readonly #leaves: string[]

  /** `prefix` stands before the names of the definitions. */
  constructor(rng: Rng, prefix: string, hasNumpy: boolean) {
    this.#rng = rng
    this.#prefix = prefix
    this.#leaves = [...python.SCALARS, ...(hasNumpy ? python.ARRAYS : [])]
  }

  /** So many random templates, filled in. With `isPlain`, values are of no class of the definitions. */
  some(templates: readonly string[], count: number, isPlain = false): string[] {
    return Array.from({ length: count }, () => this.#fill(pick(this.#rng, templates), 2, isPlain))
  }

  /** Changes, a function, and a call of it. */
  call(name: string): string {
    const body = `[*args, kwargs, first, ${[...this.some(python.PROBES, 14), ...this.some(['§', ...python.EXCEPTIONS], 3)].join(', ')}]`
    const end = this.#rng.below(6) === 0 ? this.some(python.EXCEPTIONS, 1).map((each) => `raise ${each}`) : []
    const [first, ...args] = this.some(['§', '§', 'config.SETTINGS', 'config.STEPS'], 4)
    return [
      ...this.some([...python.CHANGES, ...python.LATER_CHANGES], 8),
      `@job\ndef ${name}(*args, first=${first}, **kwargs):\n    ${[`values = ${body}`, ...end, 'return values'].join('\n    ')}`,
      `report(lambda: ${name}(${args[0]}, ${args[1]}, named=${args[2]}))`
    ].join('\n')
  }

  /** Its function changes nothing, since which items share a worker is not defined. */
  map(): string {
    const probes = this.some(
      python.PROBES.filter((probe) => !/scaled|tick|factor_after|helper/.test(probe)),
      8
    )
    return `def mapped(item):\n    return item, ${probes.join(', ')}\nreport(lambda: each(mapped, [${this.some(['§'], 12).join(', ')}]))`
  }

  #fill(template: string, depth: number, isPlain: boolean): string {
    return template.replaceAll(/[§#@]/g, (mark) => {
      if (mark === '@') return this.#prefix
      if (mark === '#') return String(1 + this.#rng.below(9))
      const kinds = [this.#leaves, ...(depth === 0 ? [] : [python.CONTAINERS, ...(isPlain ? [] : [python.INSTANCES])])]
      return this.#fill(pick(this.#rng, pick(this.#rng, kinds)), depth - 1, isPlain)
    })
  }
}

function pick<T>(rng: Rng, choices: readonly T[]): T {
  return choices[rng.below(choices.length)] as T
}

function shuffled<T>(rng: Rng, items: readonly T[]): T[] {
  const left = [...items]
  return items.flatMap(() => left.splice(rng.below(left.length), 1))
}
