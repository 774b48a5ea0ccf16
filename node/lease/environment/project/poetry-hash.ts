/** Poetry's `content-hash`: a digest of the parts of `pyproject.toml` from which the lock was made. */
import * as z from 'zod'
import { readTextFile } from '../../../core/disk/text-file.ts'
import { digestOfText } from '../layer-names.ts'
import { parseToml } from '../toml.ts'

const Table = z.record(z.string(), z.unknown()).default({})
const Pyproject = z.object({
  project: Table,
  'dependency-groups': Table,
  tool: z.object({ poetry: Table }).prefault({})
})

const LEGACY_KEYS = ['dependencies', 'dev-dependencies', 'extras', 'source']

/** Whether any release of Poetry gives a project this hash. Later releases include more tables. */
export function hasContentHash(path: string, hash: string): boolean {
  const { project, 'dependency-groups': groups, tool } = Pyproject.parse(parseToml(readTextFile(path)))
  const poetry = pickKeys(tool.poetry, [...LEGACY_KEYS, 'group'])
  const projectFields = pickKeys(project, ['requires-python', 'dependencies', 'optional-dependencies'])
  const standard = { ...(Object.keys(projectFields).length > 0 && { project: projectFields }), tool: { poetry } }
  const legacy = { ...Object.fromEntries(LEGACY_KEYS.map((key) => [key, null])), ...poetry }
  return [legacy, standard, { ...standard, 'dependency-groups': groups }].some(
    (each) => digestOfText(pythonJson(each)) === hash
  )
}

function pickKeys(table: Record<string, unknown>, keys: readonly string[]): Record<string, unknown> {
  return Object.fromEntries(Object.entries(table).filter(([key]) => keys.includes(key)))
}

/** Serializes like Python's `json.dumps(value, sort_keys=True)`. */
function pythonJson(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(pythonJson).join(', ')}]`
  if (typeof value !== 'object' || value === null) return JSON.stringify(value)
  const entries = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))
  return `{${entries.map((entry) => entry.map(pythonJson).join(': ')).join(', ')}}`
}
