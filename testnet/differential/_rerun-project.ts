/** The programs of the tests of re-runs, and the edits that change what they compute. */
import { existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Rng } from '../../protocol/rng.ts'
import { put, type RerunStage } from './_rerun-stage.ts'

/** Ways to get `VALUE` of `plugin.py`. After a dynamic one, any Python file may count. */
const LOADERS = [
  { isDynamic: false, code: 'from plugin import VALUE' },
  { isDynamic: false, code: 'for _ in [0]: import os, \\\n  plugin as p\nVALUE = p.VALUE' },
  { isDynamic: false, code: 'VALUE = open("plugin.py").read()' },
  { isDynamic: false, code: 'import logging.config as c\nVALUE = c.BaseConfigurator({}).resolve(CONFIG["value"])' },
  {
    isDynamic: true,
    code: 'import importlib.util as u\ns = u.find_spec("plug" + "in")\nVALUE = s.loader.get_source(s.name)'
  },
  { isDynamic: true, code: 'exec(open("plug" + "in.p" + "y").read())' },
  { isDynamic: true, code: 'from os import popen\nVALUE = popen("sh show.sh").read()' }
]

/** `state()` is all that a program sees, apart from its input. */
function common(loader: string): string {
  return `import json, os, zlib
CONFIG = json.load(open("config.json"))
${loader}
def state(what):
    with open(os.environ["EXECUTED"], "a") as executed:
        executed.write(what + "\\n")
    seen = [VALUE, CONFIG, [os.environ.get(name) for name in ("RATE", "IMAGE", "PACKAGES")]]
    for top, folders, names in os.walk(os.environ["SWARM_DATA"]):
        folders.sort()
        seen += [(name, open(os.path.join(top, name)).read()) for name in sorted(names) if name != "pieces.csv"]
    return "%08x" % zlib.crc32(json.dumps(seen).encode())
def save(name, text):
    path = os.path.join(os.environ.get("OUT", "."), name)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w") as file:
        file.write(text)
`
}

/** The letters of its input decide which files a piece writes, and whether it fails. */
export function pieceProgram(version: string, isNumbered = false): string {
  return `import os, sys
from common import save, state
name = os.path.basename(sys.argv[1])
text = open(sys.argv[1]).read()
line = "${version} %s %s %s %s\\n" % (name, text, state("piece " + name), ${isNumbered ? 'os.environ["SWARM_PIECE"]' : '""'})
if "o" in text: save("own/" + name, line)
if "s" in text: save("shared", line)
if "d" in text: save("deep/er/shared", line)
print(line, end="")
sys.exit(3 if "f" in text else 0)
`
}

export function pick<T>(rng: Rng, all: readonly T[]): T {
  return all[rng.below(all.length)] as T
}

export class Project {
  readonly isDynamic: boolean
  env: Record<string, string>
  readonly #world: RerunStage
  readonly #namesPlugin: boolean
  #version = 0

  constructor(world: RerunStage, rng: Rng) {
    this.#world = world
    const { isDynamic, code } = pick(rng, LOADERS)
    this.isDynamic = isDynamic
    this.#namesPlugin = code.includes('CONFIG')
    this.env = { EXECUTED: join(world.top, 'executed') }
    this.write('common.py', common(code))
    this.write('show.sh', 'cat plug*')
    put(join(world.top, 'packages', 'requirements.txt'), '-r base.txt\n')
    for (const edit of Object.values({ ...this.sharedEdits, ...this.dataEdits })) edit()
  }

  /** A text of fixed length that was not used before. */
  fresh(): string {
    return String(1000 + ++this.#version)
  }

  write(name: string, text: string): void {
    put(join(this.#world.stage.dir, name), text)
  }

  /** The fields of each job. */
  get fields() {
    const needs = { termMs: 86_400_000, nodes: 1, maxPriceMicroPerGpuHour: 0 }
    return { needs, image: 'tool:latest', requirements: join(this.#world.top, 'packages', 'requirements.txt') }
  }

  get data(): Array<{ name: string; path?: string }> {
    return [
      { name: 'model', path: join(this.#world.top, 'model') },
      { name: 'named' },
      { name: 'old', path: 'job:earlier' }
    ]
  }

  /** They change what each program computes. */
  get sharedEdits(): Record<string, () => void> {
    const world = this.#world
    const config = (): string => JSON.stringify({ rate: this.fresh(), value: this.#namesPlugin ? 'plugin.VALUE' : '' })
    return {
      plugin: () => this.write('plugin.py', `VALUE = ${this.fresh()}\n`),
      config: () => this.write('config.json', config()),
      variable: () => void (this.env = { ...this.env, RATE: this.fresh() }),
      image: () => void (world.image = this.fresh()),
      requirements: () => put(join(world.top, 'packages', 'base.txt'), `tool==${this.fresh()}\n`)
    }
  }

  /** They change what the programs compute that read `data`. */
  get dataEdits(): Record<string, () => void> {
    const world = this.#world
    const extra = join(world.top, 'model', 'extra')
    return {
      'data set': () => put(join(world.top, 'model', 'weights'), this.fresh()),
      'file of a data set': () => {
        if (existsSync(extra)) rmSync(extra)
        else put(extra, this.fresh())
      },
      'named data set': () => put(join(world.named, 'value'), this.fresh()),
      'earlier job': () => world.finishEarlier(this.fresh()),
      'result of the earlier job': () => put(join(world.top, 'earlier', world.earlier, 'value'), this.fresh())
    }
  }
}
