/** The names by which a job's scripts refer to the user's environment. In the job, they mean the job's venv. */
import * as z from 'zod'

export const EnvironmentAliases = z.object({
  /** The virtualenv, or with `conda`, conda's installation. Relative to the working directory, or to `~`. */
  path: z.string().max(4096).optional(),
  /** The name that `conda activate` accepts. */
  conda: z.string().max(256).optional()
})
export type EnvironmentAliases = z.infer<typeof EnvironmentAliases>
