/**
 * Chooses fonts for the characters of a text. Swarm bundles a font that covers Latin, Greek, Cyrillic and Devanagari.
 * For other scripts, it falls back to system fonts.
 */
import { globSync } from 'node:fs'
import { createRequire } from 'node:module'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { type Font, openSync } from 'fontkit'

const BUNDLED_FONT_PACKAGE = '@expo-google-fonts/noto-sans'
const SYSTEM_FONT_DIRS = [
  '/usr/share/fonts',
  '/usr/local/share/fonts',
  '/System/Library/Fonts',
  '/Library/Fonts',
  join(homedir(), '.local/share/fonts'),
  join(homedir(), '.fonts'),
  join(homedir(), 'Library/Fonts')
]

/** A font file. `name` selects one font from a file that has several. */
export interface FontFile {
  path: string
  name?: string
  has: (char: string) => boolean
}

/** A run of text in a single font. */
export interface Span {
  text: string
  font: FontFile
}

/** Matches the file names of font styles that would look different from the surrounding text. These are tried last. */
const STYLED_FONT_NAME = /bold|italic|oblique|light|thin|black|medium|condensed|mono|serif/i

export class Fonts {
  #folders: readonly string[]
  readonly #bundled = { regular: loadBundledFont('400Regular'), bold: loadBundledFont('600SemiBold') }
  #fallbacks: FontFile[] = []
  readonly #open: typeof fontsIn
  /** Characters that no font covers. They are drawn as boxes. */
  readonly missing = new Set<string>()

  /**
   * @param folders the directories to search for fallback fonts
   * @param open reads the fonts in a file
   */
  constructor(folders: readonly string[] = SYSTEM_FONT_DIRS, open = fontsIn) {
    this.#folders = folders
    this.#open = open
  }

  /**
   * Finds system fonts for all characters that the bundled font lacks. There can be a thousand font files, so call this
   * once with all texts.
   */
  search(texts: string): void {
    let uncovered = [...new Set(texts)].filter(
      (char) => !this.#bundled.regular.has(char) && !this.missing.has(char) && this.#fallbackFor(char) === undefined
    )
    if (uncovered.length === 0) return
    const files = globSync(this.#folders.map((folder) => `${folder}/**/*.{ttf,otf,ttc}`))
    for (const path of files.toSorted((a, b) => Number(STYLED_FONT_NAME.test(a)) - Number(STYLED_FONT_NAME.test(b)))) {
      for (const font of this.#open(path)) {
        const stillMissing = uncovered.filter((char) => !font.has(char))
        if (stillMissing.length < uncovered.length) this.#fallbacks.push(font)
        uncovered = stillMissing
      }
      if (uncovered.length === 0) return
    }
    for (const char of uncovered) this.missing.add(char)
  }

  /** Splits a text into runs by font. */
  split(text: string, isBold = false): Span[] {
    this.search(text)
    const bundledFont = isBold ? this.#bundled.bold : this.#bundled.regular
    const spans: Span[] = []
    for (const char of text) {
      const last = spans.at(-1)
      if (last?.font.has(char) === true) last.text += char
      else
        spans.push({ text: char, font: bundledFont.has(char) ? bundledFont : (this.#fallbackFor(char) ?? bundledFont) })
    }
    return spans
  }

  /** Stops using system fonts. Returns whether any was in use. */
  disableFallbacks(): boolean {
    const hadFallbacks = this.#fallbacks.length > 0
    this.#fallbacks = []
    this.#folders = []
    return hadFallbacks
  }

  #fallbackFor(char: string): FontFile | undefined {
    return this.#fallbacks.find((font) => font.has(char))
  }
}

function loadBundledFont(weight: string): FontFile {
  const path = createRequire(import.meta.url).resolve(`${BUNDLED_FONT_PACKAGE}/${weight}/NotoSans_${weight}.ttf`)
  return fontsIn(path)[0] as FontFile
}

function fontsIn(path: string): FontFile[] {
  try {
    const opened = openSync(path)
    const fonts = 'fonts' in opened ? opened.fonts : [opened]
    return fonts.filter(hasOutlines).map((font) => ({
      path,
      ...('fonts' in opened && font.postscriptName !== null ? { name: font.postscriptName } : {}),
      has: (char) => font.hasGlyphForCodePoint(char.codePointAt(0) ?? 0)
    }))
  } catch {
    // Skip a broken system font.
    return []
  }
}

/** Emoji fonts have bitmaps instead of outlines, which would not render. */
function hasOutlines(font: Font): boolean {
  const { tables } = (font as unknown as { directory: { tables: Record<string, unknown> } }).directory
  return 'glyf' in tables || 'CFF ' in tables
}
