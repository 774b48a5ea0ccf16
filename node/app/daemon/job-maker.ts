/** Lets the API describe jobs. Few nodes are ever asked to, so the code is loaded on demand. */
import type { Config } from '../../core/config/index.ts'
import type { JobMaker } from '../http/context.ts'

export function jobMaker(config: Pick<Config, 'modelHub'>, env = process.env): JobMaker {
  const requests = async () => await import('../submit/requests.ts')
  return {
    job: async (asked) => await (await requests()).requestedJob(asked, env),
    map: async (asked) => await (await requests()).requestedMap(asked, env),
    study: async (asked) => await (await requests()).requestedStudy(asked, env),
    run: async (dir, command, fields) => await (await requests()).uploadedJob(dir, fields, { command, env }),
    again: async (...asked) => await (await import('../submit/again.ts')).repeatedJob(...asked, env),
    notebook: async (...asked) => await (await import('../submit/notebook.ts')).notebookIn(...asked, env),
    service: async (asked) =>
      await (await import('../engines/service/describe.ts')).requestedService(asked, config, env),
    async explain(view, self) {
      const { failureLines } = await import('../job-text/summary.ts')
      const { default: picocolors } = await import('picocolors')
      return failureLines({ colors: picocolors.createColors(false) }, view, self)
    }
  }
}
