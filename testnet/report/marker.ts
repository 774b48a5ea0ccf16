/** Markers of lines in plots: small shapes that tell lines apart without colours. */
import { element, pathOf } from './svg.ts'

const SIZE = 4
/** Each shape's vertices, relative to its centre. The first shape is a circle. */
const SHAPES: ReadonlyArray<ReadonlyArray<readonly [x: number, y: number]>> = [
  [],
  [
    [-1, -1],
    [1, -1],
    [1, 1],
    [-1, 1]
  ],
  [
    [0, -1.3],
    [1.2, 0.9],
    [-1.2, 0.9]
  ],
  [
    [0, -1.4],
    [1.4, 0],
    [0, 1.4],
    [-1.4, 0]
  ],
  [
    [0, 1.3],
    [1.2, -0.9],
    [-1.2, -0.9]
  ]
]

/** Draws a marker. @param shape 0 to 4 */
export function marker(shape: number, colour: string, x: number, y: number): string {
  const corners = SHAPES[shape] ?? []
  const attributes = { class: `mark ${colour}` }
  if (corners.length === 0) return element('circle', { ...attributes, cx: x, cy: y, r: SIZE })
  return element('path', { ...attributes, d: `${pathOf(corners.map(([dx, dy]) => [x + dx * SIZE, y + dy * SIZE]))}Z` })
}
