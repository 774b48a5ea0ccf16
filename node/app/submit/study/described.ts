/** Studies that programs describe over the API. */
import { join } from 'node:path'
import type { StudyFileContent } from '../../../jobs/fields/study-file.ts'
import type { Made } from '../../http/context.ts'
import { withProject } from '../job/packages.ts'
import { keepOutOfArchives, outputFolder } from '../job/result-folder.ts'
import { type StudyBody, studyBody } from './study-file.ts'

/** The study that a file in `folder` would describe. Results go where `swarm tune` puts them. @throws UsageError */
export async function studyDescribed(value: StudyFileContent, folder: string): Promise<Made<StudyBody>> {
  const read = { value, at: (path: ReadonlyArray<string | number>) => path.join('.'), digits: () => undefined }
  const body = studyBody(read, join(folder, 'study'), {}, {})
  const { job, notes } = await withProject(body.job, body.dir)
  const output =
    value.output === undefined ? outputFolder(undefined, value.name, new Date(), 'output', folder) : body.output
  await keepOutOfArchives(output, body.dir, folder)
  return { body: { ...body, job, output }, notes }
}
