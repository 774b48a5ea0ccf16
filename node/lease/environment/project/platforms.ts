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

/** Which patch a provider has is not known, and one package too many does no harm. */
const PATCHES = ['0', '2', '4', '99']

/** Variables of markers that are the same for all providers. */
const SAME: Readonly<Record<string, string>> = Object.freeze({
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

/** Whether a marker (PEP 508) is true on a platform. One that cannot be read counts as true. @param extras those that are installed */
export function holds(given: string, { python, arch }: Platform, extras: readonly string[] = []): boolean {
  const marker = given.replaceAll(/\bextra\s*([=!]=)\s*["']([^"']*)["']/g, (whole, operator: string, name: string) =>
    extras.includes(name) ? `extra ${operator} ""` : whole
  )
  const at = (patch: string): Record<string, string> => ({
    ...SAME,
    platform_machine: arch,
    python_version: python,
    python_full_version: `${python}.${patch}`,
    implementation_version: `${python}.${patch}`
  })
  try {
    return PATCHES.some((patch) => new Marker(marker, at(patch)).value())
  } catch {
    return true
  }
}

class Marker {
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
    const value = this.#any()
    if (this.#tokens.length > 0) throw new Error('there is more')
    return value
  }

  #any(): boolean {
    let value = this.#all()
    while (this.#take('or')) value = this.#all() || value
    return value
  }

  #all(): boolean {
    let value = this.#one()
    while (this.#take('and')) value = this.#one() && value
    return value
  }

  #one(): boolean {
    if (this.#take('(')) {
      const value = this.#any()
      if (!this.#take(')')) throw new Error('no end')
      return value
    }
    const [left = '', operator = '', right = ''] = this.#tokens.splice(0, 3)
    const isVersion = [left, right].some((each) => /_(full_)?version$/.test(each) && !each.startsWith('platform'))
    return compare(this.#read(left), operator.replace(/\s+/, ' '), this.#read(right), isVersion)
  }

  #read(token: string): string {
    if (/^['"]/.test(token)) return token.slice(1, -1)
    const value = ownValue(this.#values, token)
    if (value === undefined) throw new Error(`unknown: ${token}`)
    return value
  }

  #take(token: string): boolean {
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

/** A marker that is true on these platforms alone, of all for which a project is made. Empty if it is true on all. */
export function markerOf(some: readonly Platform[], all: readonly Platform[]): string {
  if (some.length === all.length) return ''
  const groups = [...Map.groupBy(some, ({ arch }) => arch)].map(([arch, platforms]) => ({
    pythons: platforms.map(({ python }) => `python_version == "${python}"`).join(' or '),
    isAll: platforms.length === all.filter((each) => each.arch === arch).length,
    ofArch: `platform_machine == "${arch}"`
  }))
  // What is the same for all architectures need not name them.
  const [first = '', ...others] = new Set(groups.map(({ pythons }) => pythons))
  if (others.length === 0 && groups.length === new Set(all.map(({ arch }) => arch)).size) return first
  const texts = groups.map(({ pythons, isAll, ofArch }) => (isAll ? ofArch : `${ofArch} and (${pythons})`))
  return texts.map((text) => (texts.length > 1 ? `(${text})` : text)).join(' or ')
}

/** Whether any release of a minor version is in a range. */
export function acceptsPython(specifier: string | undefined, python: string): boolean {
  if (specifier === undefined) return true
  const named = specifier.match(/(?<=\d\.\d+\.)\d+/g) ?? []
  return ['0', '99', ...named].some((patch) => satisfies(`${python}.${patch}`, specifier))
}

/**
 * The version to ask for, given a range such as `>=3.12`: the oldest one, for which most packages have wheels. Undefined if
 * all fit, so that any provider can take the job, or if none does.
 */
export function pythonWithin(specifier: string | undefined): string | undefined {
  const fitting = LOCKED_PYTHONS.filter((minor) => acceptsPython(specifier, minor))
  return fitting.length === LOCKED_PYTHONS.length ? undefined : fitting[0]
}
