import test from 'ava'
import { absoluteTarget, parseTarget, splitTargets } from './target.ts'

test('a notification command keeps its words in a list of targets', (t) => {
  const target = absoluteTarget(String.raw`./tell a,b 'c\d' "it's, \"e\"" ''`, '/my dir')
  t.deepEqual(splitTargets(`${target}, desktop`).map(parseTarget), [
    { type: 'command', words: ['/my dir/tell', 'a,b', String.raw`c\d`, `it's, "e"`, ''] },
    { type: 'desktop' }
  ])
})
