/**
 * A report's light and dark colour themes, and the style of each class of SVG elements. Both the style sheet and the
 * elements' attributes are generated from them.
 */

/** Colours of the series, in order. People with any common kind of colour blindness can tell them apart. */
const SERIES_LIGHT = ['#2a78d6', '#1baf7a', '#eda100', '#008300', '#4a3aa7', '#e34948', '#e87ba4', '#eb6834']
const SERIES_DARK = ['#3987e5', '#199e70', '#c98500', '#008300', '#9085e9', '#e66767', '#d55181', '#d95926']
/** Heat map colours: one hue, from low to high contrast with the background. */
const RAMP_LIGHT = ['#e8f1fc', '#cde2fb', '#9ec5f4', '#6da7ec', '#3987e5', '#256abf', '#184f95']
const RAMP_DARK = ['#12233a', '#17335a', '#1c4580', '#256abf', '#5598e7', '#86b6ef', '#b7d3f6']

function theme(namedColours: Readonly<Record<string, string>>, series: readonly string[], ramp: readonly string[]) {
  const numbered = (letter: string, colours: readonly string[]): Array<[string, string]> =>
    colours.map((colour, index) => [`${letter}${index}`, colour])
  return Object.freeze({ ...namedColours, ...Object.fromEntries([...numbered('c', series), ...numbered('h', ramp)]) })
}

/** Colours by name. `c0` to `c7` are for series, and `h0` to `h6` for heat maps. */
export type Theme = Readonly<Record<string, string>>

export const LIGHT_THEME: Theme = theme(
  {
    page: '#ffffff',
    card: '#ffffff',
    ink: '#0b0b0b',
    soft: '#52514e',
    mute: '#6f6e69',
    grid: '#e1e0d9',
    axis: '#c3c2b7',
    edge: 'rgba(11,11,11,.1)',
    good: '#006300',
    bad: '#b3261e',
    'on-dark': '#fff'
  },
  SERIES_LIGHT,
  RAMP_LIGHT
)

export const DARK_THEME: Theme = theme(
  {
    page: '#0d0d0d',
    card: '#1a1a19',
    ink: '#fff',
    soft: '#c3c2b7',
    mute: '#a3a19b',
    grid: '#2c2c2a',
    axis: '#4a4945',
    edge: 'rgba(255,255,255,.12)',
    good: '#4cc24c',
    bad: '#ff8a80',
    'on-dark': '#0b0b0b'
  },
  SERIES_DARK,
  RAMP_DARK
)

/** The number of series colours. */
export const SERIES_COLOUR_COUNT = SERIES_LIGHT.length

/** Dash patterns, which distinguish lines without colour. Round line caps make each dash 2 px longer. */
const DASHES = ['none', '7 6', '0.1 5', '9 5 0.1 5', '16 6']

/**
 * The CSS classes and marker of a series. The first 25 series are all distinct even in greyscale.
 * @returns `marker` is an index into the shapes of `marker.ts`
 */
export function seriesStyle(index: number): { colour: string; line: string; marker: number } {
  const dash = index % DASHES.length
  const colour = `c${index % SERIES_COLOUR_COUNT}`
  return { colour, line: `line d${dash} ${colour}`, marker: (dash + Math.floor(index / DASHES.length)) % DASHES.length }
}

/** An element's style properties. A value that starts with `--` refers to a theme colour. */
type SvgStyle = Readonly<Record<string, string | number>>

/** The style of each class used in plots. If an element has several classes, those listed later here win. */
export const SVG_CLASS_STYLES: Readonly<Record<string, SvgStyle>> = Object.freeze({
  paper: { fill: '--card' },
  grid: { stroke: '--grid', 'stroke-width': 1 },
  axis: { stroke: '--axis', 'stroke-width': 1 },
  tick: { fill: '--mute' },
  name: { fill: '--soft' },
  note: { fill: '--mute', 'font-size': 11 },
  line: {
    fill: 'none',
    stroke: 'currentColor',
    'stroke-width': 2,
    'stroke-linejoin': 'round',
    'stroke-linecap': 'round'
  },
  band: { fill: 'currentColor', opacity: 0.18 },
  spot: { fill: 'none' },
  stretch: { fill: '--axis', opacity: 0.28 },
  box: { fill: '--c0', opacity: 0.55 },
  whisker: { stroke: '--c0', 'stroke-width': 1.5 },
  middle: { stroke: '--ink', 'stroke-width': 2 },
  session: { fill: 'currentColor' },
  field: { fill: '--grid' },
  'on-dark': { fill: '--on-dark', 'font-weight': 600 },
  'on-light': { fill: '--ink' },
  mark: { fill: 'currentColor' },
  ...Object.fromEntries(DASHES.map((dashes, i) => [`d${i}`, { 'stroke-dasharray': dashes }])),
  ...Object.fromEntries(SERIES_LIGHT.map((_, i) => [`c${i}`, { color: `--c${i}` }])),
  ...Object.fromEntries(RAMP_LIGHT.map((_, i) => [`h${i}`, { fill: `--h${i}` }]))
})

/**
 * Returns the light-theme style of these classes as SVG attributes. The report's style sheet overrides them, so they
 * apply only when a plot is copied out of the report.
 */
export function attributesOf(classes: string): Readonly<Record<string, string>> {
  const properties = classes.split(' ').flatMap((name) => Object.entries(SVG_CLASS_STYLES[name] ?? {}))
  return Object.fromEntries(
    properties.map(([key, value]) => [
      key,
      typeof value === 'string' && value.startsWith('--') ? (LIGHT_THEME[value.slice(2)] ?? 'none') : String(value)
    ])
  )
}
