import test from 'ava'
import { parseMapArguments } from './flags.ts'

test('flags may stand before and after the inputs, and the program keeps its own', (t) => {
  const typed = parseMapArguments({ memory: '1GB' }, [
    'a.txt',
    '--chunk',
    '5',
    'b c.txt',
    '--',
    'python',
    'x.py',
    '--chunk',
    '{}'
  ])
  t.deepEqual(typed.inputs, ['a.txt', 'b c.txt'])
  t.deepEqual(typed.program, ['python', 'x.py', '--chunk', '{}'])
  t.like(typed.flags, { chunk: '5', memory: '1GB' })
})

test('what is missing of a command is named, with an example', (t) => {
  for (const [args, message] of [
    [['1..10'], /the inputs or the program are missing/],
    [['--', 'ls'], /there are no inputs/],
    [['1..10', '--'], /there is no program/]
  ] as const)
    t.throws(() => parseMapArguments({}, args), { message })
})
