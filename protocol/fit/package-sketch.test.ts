import test from 'ava'
import { packageSketch, savedBuildMs } from './package-sketch.ts'

function sketchOf(letters: string): string {
  return packageSketch(letters.split('').map((letter) => letter.repeat(43))) ?? ''
}

test('a build saves the part of an earlier one that it needs too', (t) => {
  const saved = (wanted: string, ...built: string[]): number =>
    savedBuildMs(
      sketchOf(wanted),
      built.map((each) => ({ python: '3.11', sketch: sketchOf(each), savedMs: 100 }))
    )
  t.is(saved('ab', 'b'), 100)
  t.is(saved('abcdefghijkl', 'lkjihgfedcb'), 100)
  t.is(saved('ac', 'ab', 'xy'), 50)
  t.is(saved('abcdefghijkl', 'xy'), 0)
  t.is(saved('', 'a'), 0)
  t.is(saved('a'), 0)
})
