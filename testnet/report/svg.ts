/**
 * Builds SVG as text. Colours come from classes in the report's style sheet, so that plots follow its theme. Elements
 * also carry their styles as attributes, so that a plot can be copied out of the report.
 */
import { attributesOf } from './theme.ts'

/** Escapes the text of an attribute or an element. */
export function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;').replaceAll('"', '&quot;')
}

/** Attributes of an element. Undefined ones are left out. */
export type Attributes = Readonly<Record<string, string | number | undefined>>

/**
 * Renders an element.
 * @param children SVG, which is not escaped
 */
export function element(name: string, attributes: Attributes, ...children: string[]): string {
  const classes = attributes['class']
  const styleAttributes = typeof classes === 'string' ? attributesOf(classes) : {}
  const attributeText = Object.entries({ ...attributes, ...styleAttributes })
    .filter(([, value]) => value !== undefined)
    .map(([key, value]) => ` ${key}="${typeof value === 'number' ? rounded(value) : escaped(String(value))}"`)
    .join('')
  return children.length === 0
    ? `<${name}${attributeText}/>`
    : `<${name}${attributeText}>${children.join('')}</${name}>`
}

/**
 * Renders a standalone SVG, with a size, a font and a background.
 * @param name the label for screen readers
 */
export function drawing(name: string, width: number, height: number, ...children: string[]): string {
  return element(
    'svg',
    {
      xmlns: 'http://www.w3.org/2000/svg',
      viewBox: `0 0 ${width} ${height}`,
      width,
      height,
      role: 'img',
      'aria-label': name,
      'font-family': 'system-ui, sans-serif',
      'font-size': 12
    },
    element('rect', { class: 'paper', width, height }),
    ...children
  )
}

/** A text at a position. */
export function label(x: number, y: number, text: string, attributes: Attributes = {}): string {
  return element('text', { x, y, ...attributes }, escaped(text))
}

/** A tooltip for the parent element. */
export function tooltip(text: string): string {
  return `<title>${escaped(text)}</title>`
}

/** The path data (`d`) for a line through the points. A point with NaN leaves a gap. */
export function pathOf(points: ReadonlyArray<readonly [x: number, y: number]>): string {
  let pathData = ''
  let isOpen = false
  for (const [x, y] of points) {
    if (Number.isNaN(x) || Number.isNaN(y)) {
      isOpen = false
      continue
    }
    pathData += `${isOpen ? 'L' : 'M'}${rounded(x)} ${rounded(y)}`
    isOpen = true
  }
  return pathData
}

/** Rounds a coordinate to a tenth of a pixel, which keeps the page small. */
export function rounded(value: number): string {
  return String(Math.round(value * 10) / 10)
}
