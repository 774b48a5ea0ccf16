import test from 'ava'
import { missingLines, stepsOf } from './transcript.ts'

test('files and console blocks are steps, and other blocks are not', (t) => {
  const page = [
    '```python title="a.py"\nprint(1)\n```',
    '```sh\nswarm stop\n```',
    '```console\n$ python \\\n  a.py\n1\nanna$ false  # exits with 1\n```'
  ]
  t.deepEqual(stepsOf(page.join('\n\n')), [
    { file: 'a.py', text: 'print(1)\n' },
    { machine: '', command: 'python \\\n  a.py', exitCode: 0, output: '1\n' },
    { machine: 'anna', command: 'false  # exits with 1', exitCode: 1, output: '' }
  ])
  t.throws(() => stepsOf('```console\nswarm stop\n```'), { message: /must begin with/ })
})

test('times, ids and alike providers may differ, but values and order may not', (t) => {
  const output = 'job j-00112233445566aa\n  1.50 s  started\n[ben] loss 0.44\ndone\n'
  t.deepEqual(missingLines('job j-460fd228804dea29\n9 s started\n…\n[anna] loss 0.4…\n', output, ['anna', 'ben']), [])
  t.deepEqual(missingLines('[anna] loss 0.44', output), ['[anna] loss 0.44'])
  t.deepEqual(missingLines('[ben] loss 0.4', output), ['[ben] loss 0.4'])
  t.deepEqual(missingLines('done\n[ben] loss 0.44', output), ['[ben] loss 0.44'])
})
