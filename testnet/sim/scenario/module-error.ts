import { pathToFileURL } from 'node:url'
import { SwarmError } from '../../../protocol/errors.ts'

/**
 * A user-supplied simulator module failed to load, lacks the export that its role (such as `churn` or `latency`)
 * requires, or threw. The message includes the file and line.
 */
export class ModuleError extends SwarmError {
  constructor(message: string, options?: ErrorOptions) {
    super('ModuleError', 'module-failed', message, options)
  }
}

/** Wraps an error thrown by a module, adding the file and line. */
export function moduleError(path: string, role: string, cause: unknown): ModuleError {
  if (cause instanceof ModuleError) return cause
  const line = lineOf(path, cause)
  const detail = cause instanceof Error ? `${cause.name}: ${cause.message.split('\n')[0] ?? ''}` : String(cause)
  return new ModuleError(`${path}${line === undefined ? '' : `, line ${line}`}: the ${role} module failed: ${detail}`, {
    cause
  })
}

/** The first line number in the module that appears in the error's stack trace. This also works for syntax errors. */
export function lineOf(path: string, cause: unknown): number | undefined {
  const stack = cause instanceof Error ? (cause.stack ?? '') : ''
  for (const name of [pathToFileURL(path).href, path]) {
    const at = stack.indexOf(`${name}:`)
    const line = at === -1 ? Number.NaN : Number.parseInt(stack.slice(at + name.length + 1), 10)
    if (!Number.isNaN(line)) return line
  }
  return undefined
}
