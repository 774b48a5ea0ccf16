/**
 * Converts a report's plots to PDF, for papers. Text stays text and fonts are embedded, because publishers require it.
 * Supports only the SVG elements that `svg.ts` and the plots emit.
 */
import PdfKit from 'pdfkit'
import { Fonts } from './fonts.ts'

/** SVG measures in CSS pixels, and PDF in points. */
const POINTS_PER_PIXEL = 0.75
const FONT_SIZE = 12
/** A tag, or text between two tags. */
const TOKENS = /<(?<end>\/?)(?<name>\w+)(?<attributes>(?: [\w:-]+="[^"]*")*)(?<empty>\/?)>|(?<text>[^<]+)/g
/** Text in these scripts is readable without kerning. Parsing the font's kerning tables would dominate the run time. */
const SIMPLE_SCRIPTS = /^[\p{Script=Latin}\p{Script=Greek}\p{Script=Cyrillic}\p{Script=Common}]*$/u
/** pdfkit passes this to fontkit, which accepts more than pdfkit's types allow. */
const NO_KERNING = { kern: false, mark: false, mkmk: false, curs: false } as unknown as PDFKit.Mixins.OpenTypeFeatures[]
const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"' }

type Attributes = Readonly<Record<string, string>>
type Document = PDFKit.PDFDocument

export class PdfWriter {
  readonly #fonts: Fonts

  constructor(fonts = new Fonts()) {
    this.#fonts = fonts
  }

  /** Characters that no available font covers. They are drawn as boxes. */
  get missing(): ReadonlySet<string> {
    return this.#fonts.missing
  }

  /** Finds the fonts for several plots at once, which is faster than searching for each. */
  findFonts(svgs: Iterable<string>): void {
    const texts = [...svgs].flatMap((svg) => [...svg.matchAll(/<text[^>]*>([^<]*)/g)].map(([, text = '']) => text))
    this.#fonts.search(decodeEntities(texts.join('')))
  }

  /** Converts an SVG to PDF. The output is deterministic. */
  async draw(svg: string): Promise<Buffer> {
    try {
      return await this.#draw(svg)
    } catch (error) {
      // Some broken system fonts fail only when they are embedded, so retry without system fonts.
      if (!this.#fonts.disableFallbacks()) throw error
      return await this.#draw(svg)
    }
  }

  async #draw(svg: string): Promise<Buffer> {
    const root = attributesOf(/<svg([^>]*)>/.exec(svg)?.[1] ?? '')
    const size: [number, number] = [
      numberIn(root, 'width') * POINTS_PER_PIXEL,
      numberIn(root, 'height') * POINTS_PER_PIXEL
    ]
    // Use a fixed date to keep the output deterministic.
    const info = { Title: root['aria-label'] ?? '', CreationDate: new Date(0) }
    const document = new PdfKit({ size, margin: 0, info, font: this.#fonts.split('x')[0]?.font.path ?? '' })
    document.scale(POINTS_PER_PIXEL)
    this.#drawElements(document, svg)
    document.end()
    return Buffer.concat(await document.toArray())
  }

  #drawElements(document: Document, svg: string): void {
    const openElements: Array<{ name: string; attributes: Attributes }> = []
    for (const { groups = {} } of svg.matchAll(TOKENS)) {
      const { end, name = '', attributes: attributeText = '', empty, text } = groups
      const parent = openElements.at(-1)
      if (text !== undefined) {
        if (parent?.name === 'text') this.#drawText(document, decodeEntities(text), parent.attributes)
      } else if (end === '/') {
        openElements.pop()
        document.restore()
      } else {
        const attributes = attributesOf(attributeText)
        document.save()
        transform(document, attributes['transform'])
        drawShape(document, name, attributes)
        if (empty === '/') document.restore()
        else openElements.push({ name, attributes })
      }
    }
  }

  #drawText(document: Document, text: string, attributes: Attributes): void {
    const size = numberIn(attributes, 'font-size', FONT_SIZE)
    document.fontSize(size).fillColor(attributes['fill'] ?? 'black')
    const features = SIMPLE_SCRIPTS.test(text) ? { features: NO_KERNING } : {}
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
  const numberAttr = (key: string): number => numberIn(attributes, key)
  if (name === 'rect')
    document.roundedRect(numberAttr('x'), numberAttr('y'), numberAttr('width'), numberAttr('height'), numberAttr('rx'))
  else if (name === 'line')
    document.moveTo(numberAttr('x1'), numberAttr('y1')).lineTo(numberAttr('x2'), numberAttr('y2'))
  else if (name === 'path') document.path(attributes['d'] ?? '')
  else if (name === 'circle') document.circle(numberAttr('cx'), numberAttr('cy'), numberAttr('r'))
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
    // pdfkit also accepts an array, although its types do not allow one.
    if (dashes !== 'none') document.dash(dashes.split(' ').map(Number) as unknown as number)
    document.stroke(stroke)
  } else if (fill !== 'none') document.fill(fill)
  // Discard the unpainted path, so that it does not become part of the next shape.
  else document.addContent('n')
}

function transform(document: Document, text = ''): void {
  const [, kind, list = ''] = /^(\w+)\((.*)\)$/.exec(text) ?? []
  const [first = 0, x = 0, y = 0] = list.split(' ').map(Number)
  if (kind === 'translate') document.translate(first, x)
  if (kind === 'rotate') document.rotate(first, { origin: [x, y] })
}

function attributesOf(attributeText: string): Attributes {
  return Object.fromEntries(
    [...attributeText.matchAll(/([\w:-]+)="([^"]*)"/g)].map(([, key = '', value = '']) => [key, decodeEntities(value)])
  )
}

function numberIn(attributes: Attributes, key: string, fallback = 0): number {
  const value = attributes[key]
  return value === undefined ? fallback : Number(value)
}

function decodeEntities(text: string): string {
  return text.replaceAll(/&(\w+);/g, (match, name: string) => ENTITIES[name] ?? match)
}
