/** A named dataset whose content a job carries, or from which its input is derived. */
export interface DatasetUse {
  name: string
  /** The dataset's rule, written as for `--only`. Absent if it has none. */
  only?: string | undefined
  /** A file or result that brings the dataset into a job that does not name it. Only for datasets with a rule. */
  via?: string | undefined
}

/** Where a job's content comes from, as far as its data and its archive do not show that. It never leaves this node. */
export interface JobOrigin {
  /** The directories from which its archive was packed. */
  dirs?: string[]
  /** Its workload's copy of that archive. */
  archive?: string
  /** Other files and directories whose content reaches it. */
  paths?: string[]
  /** A JSON file with more such paths. The inputs of a map are too many to store with each worker. */
  inputList?: string
  /** The jobs whose results it reads. */
  jobs?: string[]
  /** Where its workload stores what it returns. */
  results?: string[]
  /** The setting `only` when its workload was submitted. Absent for a job without a workload. */
  setting?: string | undefined
  /** Its workload replaces it if it is stopped. */
  isReplica?: boolean
  /** Its workload submits it again if its provider is lost. */
  isRetried?: boolean
  /** The pipeline and step towards whose costs the jobs of a step's map count too. */
  partOf?: string[]
  /** The study of which it is a trial. */
  study?: string
  /** Its workload's file with the commits of the models that are loaded by name, relative to the data directory. */
  pins?: string | undefined
  /** The `DataLibrary.version` with which its datasets were found. */
  checkedWith?: string
  /** The datasets that had a name by then, each with its `addedAt`. */
  checkedFor?: Record<string, number>
}
