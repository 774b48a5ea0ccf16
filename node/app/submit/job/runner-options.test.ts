import test from 'ava'
import { liftVariables } from './runner-options.ts'

test('assignments before the program become variables, except in a shell line or an image', (t) => {
  t.deepEqual(liftVariables({ env: ['A=0'] }, ['A=1', 'B=x y', 'make', 'C=3']), {
    flags: { env: ['A=0', 'A=1', 'B=x y'] },
    args: ['make', 'C=3']
  })
  t.deepEqual(liftVariables({}, ['A=1 make']).args, ['A=1 make'])
  t.deepEqual(liftVariables({ image: 'tool' }, ['A=1', 'all']).args, ['A=1', 'all'])
})
