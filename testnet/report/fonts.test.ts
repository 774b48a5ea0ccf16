import { fileURLToPath } from 'node:url'
import test from 'ava'
import { Fonts } from './fonts.ts'
import { linePlot } from './line.ts'
import { PdfWriter } from './pdf.ts'

test('the fonts of a machine are opened once, however many letters none of them has', (t) => {
  const opened: string[] = []
  const folder = fileURLToPath(new URL('../../node_modules/@expo-google-fonts/noto-sans/400Regular', import.meta.url))
  const fonts = new Fonts([folder], (path) => {
    opened.push(path)
    return [{ path, has: (letter) => letter === '速' }]
  })
  const plot = (name: string): string => linePlot({ name, xName: name, yName: 'y', lines: [] })
  new PdfWriter(fonts).findFonts(['排名 <a>', '速度 & b'].map(plot))
  t.is(opened.length, 1)
  t.deepEqual([...fonts.missing], ['排', '名', '度'])
  t.deepEqual(
    fonts.split('名a速').map(({ text }) => text),
    ['名a', '速']
  )
  t.is(opened.length, 1)
})
