/** Model fixtures for tests. */
import type { KnownModel } from '../../files/models/known-model.ts'

/** `files` maps paths to sizes in GB. `texts` maps the paths of metadata files to their content. */
export function knownModel(files: Record<string, number>, texts: Record<string, object | string> = {}): KnownModel {
  const paths = [...new Set([...Object.keys(files), ...Object.keys(texts)])]
  return {
    repository: 'a/b',
    patterns: '',
    paths,
    files: paths.map((path) => ({ path, sizeBytes: (files[path] ?? 0) * 1e9 })),
    texts: new Map(
      Object.entries(texts).map(([path, text]) => [path, typeof text === 'string' ? text : JSON.stringify(text)])
    )
  }
}
