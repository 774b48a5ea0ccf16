/** A named dataset whose content a job carries, or from which its input is derived. */
export interface DatasetUse {
  name: string
  /** The dataset's rule, written as for `--only`. Absent if it has none. */
  only?: string | undefined
}
