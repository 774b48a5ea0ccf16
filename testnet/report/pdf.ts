/**
 * Draws the pictures of a report as PDF, for papers. Text stays text, and its fonts are embedded, because publishers
 * require that. It knows the elements that `svg.ts` and the plots write, and no others.
 */
import PdfKit from 'pdfkit'
import { Fonts } from './fonts.ts'

/** CSS pixels and points, the units of SVG and PDF. */
const POINTS_PER_PIXEL = 0.75
const FONT_SIZE = 12
/** A tag, or text between two tags. */
const TOKENS = /<(?<end>\/?)(?<name>\w+)(?<attributes>(?: [\w:-]+="[^"]*")*)(?<empty>\/?)>|(?<text>[^<]+)/g
/** Text in these scripts is readable without kerning. Reading the font's kerning would take most of the time. */
const SIMPLE = /^[\p{Script=Latin}\p{Script=Greek}\p{Script=Cyrillic}\p{Script=Common}]*$/u
/** pdfkit passes this to fontkit, which accepts more than the types of pdfkit say. */
const NO_KERNING = { kern: false, mark: false, mkmk: false, curs: false } as unknown as PDFKit.Mixins.OpenTypeFeatures[]
const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"' }

type Attributes = Readonly<Record<string, string>>
type Document = PDFKit.PDFDocument

export class PdfWriter {
  readonly #fonts: Fonts

  constructor(fonts = new Fonts()) {
    this.#fonts = fonts
  }

  /** Letters that no font of this machine has. There are boxes in their place. */
  get missing(): ReadonlySet<string> {
    return this.#fonts.missing
  }

  /** Looks for the fonts of several pictures at once, which is quicker than one after the other. */
  findFonts(svgs: Iterable<string>): void {
    const texts = [...svgs].flatMap((svg) => [...svg.matchAll(/<text[^>]*>([^<]*)/g)].map(([, text = '']) => text))
    this.#fonts.search(decoded(texts.join('')))
  }

  /** The same picture as PDF. It is always the same for the same SVG. */
  async draw(svg: string): Promise<Buffer> {
    try {
      return await this.#draw(svg)
    } catch (error) {
      // Some broken fonts of a machine fail only when they are embedded.
      if (!this.#fonts.leaveOthers()) throw error
      return await this.#draw(svg)
    }
  }

  async #draw(svg: string): Promise<Buffer> {
    const root = attributesOf(/<svg([^>]*)>/.exec(svg)?.[1] ?? '')
    const size: [number, number] = [
      numberIn(root, 'width') * POINTS_PER_PIXEL,
      numberIn(root, 'height') * POINTS_PER_PIXEL
    ]
    // With another date, the same picture would be another file each time.
    const info = { Title: root['aria-label'] ?? '', CreationDate: new Date(0) }
    const document = new PdfKit({ size, margin: 0, info, font: this.#fonts.split('x')[0]?.font.path ?? '' })
    document.scale(POINTS_PER_PIXEL)
    this.#drawElements(document, svg)
    document.end()
    return Buffer.concat(await document.toArray())
  }

  #drawElements(document: Document, svg: string): void {
    const open: Array<{ name: string; attributes: Attributes }> = []
    for (const { groups = {} } of svg.matchAll(TOKENS)) {
      const { end, name = '', attributes: written = '', empty, text } = groups
      const parent = open.at(-1)
      if (text !== undefined) {
        if (parent?.name === 'text') this.#drawText(document, decoded(text), parent.attributes)
      } else if (end === '/') {
        open.pop()
        document.restore()
      } else {
        const attributes = attributesOf(written)
        document.save()
        transform(document, attributes['transform'])
        drawShape(document, name, attributes)
        if (empty === '/') document.restore()
        else open.push({ name, attributes })
      }
    }
  }

  #drawText(document: Document, text: string, attributes: Attributes): void {
    const size = numberIn(attributes, 'font-size', FONT_SIZE)
    document.fontSize(size).fillColor(attributes['fill'] ?? 'black')
    const features = SIMPLE.test(text) ? { features: NO_KERNING } : {}
    const spans = this.#fonts.split(text, Number(attributes['font-weight']) >= 600).map(({ text: part, font }) => {
      const use = (): Document =>
        font.name === undefined ? document.font(font.path) : document.font(font.path, font.name)
      return { part, use, width: use().widthOfString(part, features) }
    })
    const width = spans.reduce((sum, span) => sum + span.width, 0)
    const anchor = attributes['text-anchor']
    let x = numberIn(attributes, 'x') - (anchor === 'middle' ? width / 2 : anchor === 'end' ? width : 0)
    for (const span of spans) {
      span
        .use()
        .text(span.part, x, numberIn(attributes, 'y'), { lineBreak: false, baseline: 'alphabetic', ...features })
      x += span.width
    }
  }
}

function drawShape(document: Document, name: string, attributes: Attributes): void {
  const at = (key: string): number => numberIn(attributes, key)
  if (name === 'rect') document.roundedRect(at('x'), at('y'), at('width'), at('height'), at('rx'))
  else if (name === 'line') document.moveTo(at('x1'), at('y1')).lineTo(at('x2'), at('y2'))
  else if (name === 'path') document.path(attributes['d'] ?? '')
  else if (name === 'circle') document.circle(at('cx'), at('cy'), at('r'))
  else return
  const colour = (value = 'none'): string => (value === 'currentColor' ? (attributes['color'] ?? 'black') : value)
  const fill = colour(attributes['fill'])
  const stroke = colour(attributes['stroke'])
  document.opacity(numberIn(attributes, 'opacity', 1))
  if (stroke !== 'none') {
    const cap = attributes['stroke-linecap']
    const join = attributes['stroke-linejoin']
    document.lineWidth(numberIn(attributes, 'stroke-width', 1))
    if (cap === 'round') document.lineCap(cap)
    if (join === 'round') document.lineJoin(join)
    const dashes = attributes['stroke-dasharray'] ?? 'none'
    // pdfkit takes a list too, which its types do not say.
    if (dashes !== 'none') document.dash(dashes.split(' ').map(Number) as unknown as number)
    document.stroke(stroke)
  } else if (fill !== 'none') document.fill(fill)
  // A shape that is not drawn must not become part of the next one.
  else document.addContent('n')
}

function transform(document: Document, text = ''): void {
  const [, kind, list = ''] = /^(\w+)\((.*)\)$/.exec(text) ?? []
  const [first = 0, x = 0, y = 0] = list.split(' ').map(Number)
  if (kind === 'translate') document.translate(first, x)
  if (kind === 'rotate') document.rotate(first, { origin: [x, y] })
}

function attributesOf(written: string): Attributes {
  return Object.fromEntries(
    [...written.matchAll(/([\w:-]+)="([^"]*)"/g)].map(([, key = '', value = '']) => [key, decoded(value)])
  )
}

function numberIn(attributes: Attributes, key: string, otherwise = 0): number {
  const value = attributes[key]
  return value === undefined ? otherwise : Number(value)
}

function decoded(text: string): string {
  return text.replaceAll(/&(\w+);/g, (whole, name: string) => ENTITIES[name] ?? whole)
}
