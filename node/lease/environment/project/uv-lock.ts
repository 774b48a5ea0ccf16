/** Reads `uv.lock`. `uv run` installs the same packages, for all systems from one file. */
import { parse as parseToml } from 'smol-toml'
import * as z from 'zod'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { type Lock, linesOf, type LockedPackage, type Need } from './lock-graph.ts'
import type { ProjectFile, UsesPackage } from './packages.ts'

const Dependency = z.looseObject({
  name: z.string(),
  version: z.string().optional(),
  marker: z.string().optional(),
  extra: z.array(z.string()).optional()
})
const Dependencies = z.record(z.string(), z.array(Dependency)).default({})
const File = z.looseObject({ url: z.string().optional(), path: z.string().optional(), hash: z.string().optional() })
const Package = z.looseObject({
  name: z.string(),
  version: z.string().default(''),
  source: z.record(z.string(), z.unknown()).default({}),
  'resolution-markers': z.array(z.string()).optional(),
  dependencies: z.array(Dependency).default([]),
  'optional-dependencies': Dependencies,
  'dev-dependencies': Dependencies,
  wheels: z.array(File).default([]),
  sdist: File.optional()
})
const UvLock = z.looseObject({
  'requires-python': z.string().optional(),
  package: z.array(Package).default([])
})

/** Folders of the project, which travel with it. */
const OWN = ['virtual', 'editable', 'directory'] as const

export async function readUvLock(path: string, uses: UsesPackage): Promise<ProjectFile> {
  const lock = UvLock.parse(parseToml(readTextFile(path)))
  const own = lock.package.filter(({ source }) => OWN.some((kind) => isInside(source[kind])))
  const top = own.filter(({ source }) => OWN.some((kind) => source[kind] === '.'))
  const needs = (top.length > 0 ? top : own).flatMap((each) => [
    ...each.dependencies.map(needOf),
    // Tests and editors are not needed, unless the program imports them.
    ...[...Object.values(each['optional-dependencies']), ...Object.values(each['dev-dependencies'])].flatMap((group) =>
      group.some(({ name }) => uses(name)) ? group.map(needOf) : []
    )
  ])
  return linesOf({ packages: lock.package.map(lockedOf), needs, python: lock['requires-python'] } satisfies Lock)
}

function isInside(folder: unknown): boolean {
  return typeof folder === 'string' && !folder.startsWith('..') && !folder.startsWith('/')
}

function needOf({ name, version, marker, extra }: z.infer<typeof Dependency>): Need {
  return { name, version, marker, extras: extra }
}

function lockedOf(row: z.infer<typeof Package>): LockedPackage {
  const { name, version, source, dependencies, wheels, sdist } = row
  const { registry } = source
  const files = [...wheels, ...(sdist === undefined ? [] : [sdist])].map(({ url = '', path = url, hash = '' }) => ({
    name: decodeURIComponent(
      path
        .replace(/[?#].*$/, '')
        .split('/')
        .at(-1) ?? ''
    ),
    sha256: /^sha256:([0-9a-f]{64})$/.exec(hash)?.[1] ?? ''
  }))
  const ofExtras = Object.entries(row['optional-dependencies']).flatMap(([ofExtra, group]) =>
    group.map((each) => ({ ...needOf(each), ofExtra }))
  )
  return {
    name,
    version,
    needs: [...dependencies.map(needOf), ...ofExtras],
    files,
    from: registry !== undefined ? 'index' : OWN.some((kind) => isInside(source[kind])) ? 'here' : 'elsewhere',
    index: typeof registry === 'string' ? registry : undefined,
    markers: row['resolution-markers']
  }
}
