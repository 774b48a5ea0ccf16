/** For tests: models as their files describe them. */
import type { KnownModel } from '../../files/models/known-model.ts'

/** @param files their sizes in GB by path @param texts the content of those that describe the model */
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
