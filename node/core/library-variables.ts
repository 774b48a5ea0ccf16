/**
 * The variables by which numerical libraries and Python change their results, without a program naming them. They are
 * no secrets, so a job gets the shell's values without a question.
 */
type Variables = Record<string, string>

const THREAD_COUNTS = [
  ...['OMP', 'OPENBLAS', 'MKL', 'BLIS', 'NUMEXPR', 'NUMBA', 'RAYON'].map((library) => `${library}_NUM_THREADS`),
  'POLARS_MAX_THREADS'
]
/** The Python client has the same list. */
export const LIBRARY_VARIABLES: readonly string[] = [
  ...THREAD_COUNTS,
  'PYTHONHASHSEED',
  'MKL_CBWR',
  'CUBLAS_WORKSPACE_CONFIG',
  'NVIDIA_TF32_OVERRIDE'
]
/** Such as `4`, `4,2`, `AVX2,STRICT` and `:4096:8`. */
const VALUE = /^[\w,:]{1,32}$/

export function libraryVariablesOf(env: NodeJS.ProcessEnv): { libraryVariables?: Variables } {
  const entries = LIBRARY_VARIABLES.map((name) => [name, env[name] ?? ''] as const).filter(([, value]) =>
    VALUE.test(value)
  )
  return entries.length === 0 ? {} : { libraryVariables: Object.fromEntries(entries) }
}

/**
 * Adds the shell's values for the names that the job does not set. Its thread counts were chosen for another machine,
 * so they are lowered to the job's cores, with a note for each.
 */
export function withLibraryVariables(
  env: Variables,
  shell: Variables,
  cpus: number
): { env: Variables; notes: string[] } {
  const cores = Math.max(1, Math.floor(cpus))
  const added = Object.entries(libraryVariablesOf(shell).libraryVariables ?? {}).filter(([name]) => !(name in env))
  const lowered = added.filter(([name, value]) => THREAD_COUNTS.includes(name) && Number.parseInt(value) > cores)
  return {
    env: { ...Object.fromEntries([...added, ...lowered.map(([name]) => [name, String(cores)] as const)]), ...env },
    notes: lowered.map(
      ([name, value]) => `${name} is ${cores}, the job's cores, instead of your ${value}; --cpus asks for more`
    )
  }
}
