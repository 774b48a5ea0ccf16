/**
 * The platforms that providers have, and environment markers (PEP 508) on them. A project's lock covers all systems.
 * Each of its markers is evaluated for each platform, so that providers get only the markers that still matter.
 */
import { ownValue } from '../../../../protocol/own-value.ts'
import { satisfies } from '../packages/version-ranges.ts'
import { LOCKED_ARCHITECTURES, LOCKED_PYTHONS } from '../python-lock.ts'

/** A Python version and a CPU architecture. */
export interface Platform {
  /** Such as `3.11`. */
  python: string
  arch: string
}

export const PLATFORMS: readonly Platform[] = LOCKED_PYTHONS.flatMap((python) =>
  LOCKED_ARCHITECTURES.map((arch) => ({ python, arch }))
)

/** Patch versions to try. A provider's patch version is unknown, and an unnecessary package is harmless. */
const PATCHES = ['0', '2', '4', '99']

/** Marker variables that have the same value on all providers. */
const COMMON_MARKER_VALUES: Readonly<Record<string, string>> = Object.freeze({
  sys_platform: 'linux',
  platform_system: 'Linux',
  os_name: 'posix',
  implementation_name: 'cpython',
  platform_python_implementation: 'CPython',
  platform_release: '',
  platform_version: '',
  extra: ''
})

const TOKEN = /\s*(\(|\)|'[^']*'|"[^"]*"|===|==|~=|!=|<=|>=|<|>|not\s+in\b|[A-Za-z_][\w.]*)/y

/**
 * Evaluates a PEP 508 marker on a platform. A marker that cannot be parsed counts as true.
 * @param extras the installed extras
 */
export function evaluateMarker(rawMarker: string, { python, arch }: Platform, extras: readonly string[] = []): boolean {
  const marker = rawMarker.replaceAll(
    /\bextra\s*([=!]=)\s*["']([^"']*)["']/g,
    (match, operator: string, name: string) => (extras.includes(name) ? `extra ${operator} ""` : match)
  )
  const valuesForPatch = (patch: string): Record<string, string> => ({
    ...COMMON_MARKER_VALUES,
    platform_machine: arch,
    python_version: python,
    python_full_version: `${python}.${patch}`,
    implementation_version: `${python}.${patch}`
  })
  try {
    return PATCHES.some((patch) => new MarkerEvaluator(marker, valuesForPatch(patch)).value())
  } catch {
    return true
  }
}

class MarkerEvaluator {
  readonly #tokens: string[] = []
  readonly #values: Readonly<Record<string, string>>

  constructor(text: string, values: Readonly<Record<string, string>>) {
    this.#values = values
    TOKEN.lastIndex = 0
    let end = 0
    for (let match = TOKEN.exec(text); match !== null; match = TOKEN.exec(text)) {
      this.#tokens.push(match[1] ?? '')
      end = TOKEN.lastIndex
    }
    if (text.slice(end).trim() !== '') throw new Error(`no marker: ${text}`)
  }

  value(): boolean {
    const value = this.#parseOr()
    if (this.#tokens.length > 0) throw new Error('there is more')
    return value
  }

  #parseOr(): boolean {
    let value = this.#parseAnd()
    while (this.#consume('or')) value = this.#parseAnd() || value
    return value
  }

  #parseAnd(): boolean {
    let value = this.#parseComparison()
    while (this.#consume('and')) value = this.#parseComparison() && value
    return value
  }

  #parseComparison(): boolean {
    if (this.#consume('(')) {
      const value = this.#parseOr()
      if (!this.#consume(')')) throw new Error('no end')
      return value
    }
    const [left = '', operator = '', right = ''] = this.#tokens.splice(0, 3)
    const isVersion = [left, right].some((each) => /_(full_)?version$/.test(each) && !each.startsWith('platform'))
    return compare(this.#operandValue(left), operator.replace(/\s+/, ' '), this.#operandValue(right), isVersion)
  }

  #operandValue(token: string): string {
    if (/^['"]/.test(token)) return token.slice(1, -1)
    const value = ownValue(this.#values, token)
    if (value === undefined) throw new Error(`unknown: ${token}`)
    return value
  }

  #consume(token: string): boolean {
    if (this.#tokens[0] !== token) return false
    this.#tokens.shift()
    return true
  }
}

function compare(left: string, operator: string, right: string, isVersion: boolean): boolean {
  if (operator === 'in') return right.includes(left)
  if (operator === 'not in') return !right.includes(left)
  if (isVersion) return satisfies(left, `${operator}${right}`)
  if (operator === '==' || operator === '===') return left === right
  if (operator === '!=') return left !== right
  return true
}

/** Builds a marker that selects exactly the platforms in `selected` out of `all`. Returns '' if they are the same. */
export function markerOf(selected: readonly Platform[], all: readonly Platform[]): string {
  if (selected.length === all.length) return ''
  const groups = [...Map.groupBy(selected, ({ arch }) => arch)].map(([arch, platforms]) => ({
    pythons: platforms.map(({ python }) => `python_version == "${python}"`).join(' or '),
    isAll: platforms.length === all.filter((each) => each.arch === arch).length,
    ofArch: `platform_machine == "${arch}"`
  }))
  // Omit the architecture if all architectures have the same Python versions.
  const [first = '', ...others] = new Set(groups.map(({ pythons }) => pythons))
  if (others.length === 0 && groups.length === new Set(all.map(({ arch }) => arch)).size) return first
  const texts = groups.map(({ pythons, isAll, ofArch }) => (isAll ? ofArch : `${ofArch} and (${pythons})`))
  return texts.map((text) => (texts.length > 1 ? `(${text})` : text)).join(' or ')
}

/** Whether any release of a minor version is in a range. */
export function acceptsPython(specifier: string | undefined, python: string): boolean {
  if (specifier === undefined) return true
  const mentionedPatches = specifier.match(/(?<=\d\.\d+\.)\d+/g) ?? []
  return ['0', '99', ...mentionedPatches].some((patch) => satisfies(`${python}.${patch}`, specifier))
}

/**
 * Picks a Python version from a range such as `>=3.12`: the oldest, for which most packages have wheels. Returns
 * undefined if none matches, or if all do, so that any provider can take the job.
 */
export function pythonWithin(specifier: string | undefined): string | undefined {
  const matching = LOCKED_PYTHONS.filter((minor) => acceptsPython(specifier, minor))
  return matching.length === LOCKED_PYTHONS.length ? undefined : matching[0]
}
