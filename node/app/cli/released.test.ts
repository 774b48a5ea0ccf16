/** Compares commands, flags, exit codes and the fields of job and study files with those of all releases so far. */
import test from 'ava'
import { commandsOf, fieldsOf, holdsGolden } from '../../core/_golden.ts'
import { EXIT_CODES } from '../command/exit-codes.ts'
import { createProgram } from './program.ts'
import { jobJsonSchema } from '../submit/job-schema.ts'
import { studyJsonSchema } from '../submit/study/study-schema.ts'

test('every command and flag that a release had is still there', async (t) => {
  const program = await createProgram(['start'])
  holdsGolden(t, new URL('commands.golden.txt', import.meta.url), commandsOf(program, 'swarm'))
})

test('exit codes keep their numbers and names', (t) => {
  const codes = EXIT_CODES.map(({ code, name }) => `${code} ${name}`)
  holdsGolden(t, new URL('../command/exit-codes.golden.txt', import.meta.url), codes)
})

test('every field that job files could have is still read, and none has become required', (t) => {
  holdsGolden(t, new URL('run/job.golden.txt', import.meta.url), fieldsOf(jobJsonSchema()))
})

test('every field that study files could have is still read, and none has become required', (t) => {
  holdsGolden(t, new URL('tune/study.golden.txt', import.meta.url), fieldsOf(studyJsonSchema()))
})
