import test from 'ava'
import { CHANGES_NOTE } from '../../../../lease/environment/layer-names.ts'
import { plainSink } from '../../../terminal/output.ts'
import { isSharedDifferenceNote, printChangesBriefly } from './local-differences.ts'

const SHARED = [
  'numpy 2.1.0 instead of numpy<2 (requirements.txt), numpy==1.26 (pyproject.toml)',
  'no tqdm (requirements.txt, pyproject.toml)',
  'python 3.12.4 instead of python>=3.13 (pyproject.toml)',
  'no pyarrow (pandas[parquet] in requirements.txt)'
]
const NEW_IN_THE_JOB = [
  'scipy 1.15.0 instead of scipy==1.14.0 (.venv), scipy<1.15 (requirements.txt)',
  'no rich (.venv, requirements.txt)',
  'no einops (--with)',
  'nvidia-cublas-cu12 12.8 instead of nvidia-cublas-cu12==12.1 (requirements.txt)',
  'no tqdm (requirements.txt), on rank 1',
  'setup.py could not be checked: the project itself is not installed'
]

test('differences that the local run has too take one line, and the others keep their warning', (t) => {
  const lines: string[] = []
  printChangesBriefly(
    plainSink((text) => void lines.push(String(text))),
    [...SHARED, ...NEW_IN_THE_JOB]
  )
  t.deepEqual(lines, [
    'not as declared, but as in your local run: numpy, tqdm, python and 1 more\n',
    `warning: packages differ from those of the project: ${NEW_IN_THE_JOB.join('; ')}\n`
  ])
  const isHidden = (difference: string): boolean => isSharedDifferenceNote(CHANGES_NOTE + difference)
  t.deepEqual([...SHARED, ...NEW_IN_THE_JOB].filter(isHidden), SHARED)
  t.false(SHARED.some((text) => isSharedDifferenceNote(text)))
})
