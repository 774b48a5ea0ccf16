/** For node doubles without datasets and secrets. */
import type { DatasetRules } from './dataset-rules.ts'
import type { SecretRules } from './secrets/guard.ts'

export const NO_DATASET_RULES: DatasetRules = {
  rulesToStore: () => ({ setting: '' }),
  check: async () => ({ restrictedBy: [] }),
  admit: async () => [],
  apply: async () => []
}

export const NO_SECRET_RULES: SecretRules = { check: async (job) => job, admit: async () => {}, allow: () => [] }
