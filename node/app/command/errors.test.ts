import test from 'ava'
import { ArchiveErrorCode } from '../../files/archive/errors.ts'
import { DataErrorCode } from '../../files/data/errors.ts'
import { NodeErrorCode } from '../../core/errors.ts'
import { describeFailure } from './errors.ts'
import { ExitCode } from './exit-codes.ts'

test('an unknown name is wrong usage, whether of a job, a data set, a study or a service', (t) => {
  const exitCodeOf = (code: string): number => describeFailure(Object.assign(new Error('none'), { code })).exitCode
  const unknown = [NodeErrorCode.jobUnknown, DataErrorCode.unknown, 'ERR_STUDY_UNKNOWN', 'ERR_SERVICE_UNKNOWN']
  for (const code of [...unknown, 'ERR_STUDY_DIFFERS']) t.is(exitCodeOf(code), ExitCode.usage, code)
  t.is(exitCodeOf('ERR_SEARCHER_FAILED'), ExitCode.internal)
})

test('a request that the state of a study forbids is wrong usage and not a fault of Swarm', (t) => {
  for (const code of ['ERR_STUDY_OVER', 'ERR_STUDY_RUNNING'])
    t.is(describeFailure(Object.assign(new Error('it is running'), { code })).exitCode, ExitCode.usage, code)
})

test('a working directory that cannot be packed is wrong usage and not a fault of Swarm', (t) => {
  for (const code of [ArchiveErrorCode.source, ArchiveErrorCode.unsafe, ArchiveErrorCode.tooLarge])
    t.is(describeFailure(Object.assign(new Error('a link'), { code })).exitCode, ExitCode.usage, code)
})
