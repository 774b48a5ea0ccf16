/** Collapses repeated slashes. A base URL with a trailing slash produces paths like `//v1/jobs`. */
export function withSingleSlashes(path: string): string {
  return path.replace(/\/{2,}/g, '/')
}
