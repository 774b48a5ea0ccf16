/** A model that a job loaded from its provider's cache, because the hub was unreachable. */
export interface CachedModel {
  repository: string
  commit: string
}

export function cachedModelText({ repository, commit }: CachedModel): string {
  return `the hub was unreachable, so hf:${repository} came from the provider's cache, at the commit that you loaded there before: ${commit}`
}
