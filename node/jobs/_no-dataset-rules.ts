/** For node doubles without datasets. */
import type { DatasetRules } from './dataset-rules.ts'

export const NO_DATASET_RULES: DatasetRules = {
  settingFor: () => '',
  check: async () => ({ restrictedBy: [] }),
  admit: async () => [],
  apply: async () => []
}
