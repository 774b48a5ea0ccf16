/** A named dataset that a job's input contains or is derived from. */
export interface DatasetUse {
  name: string
  /** The providers that may receive the dataset, in `--only` syntax. Absent if it is unrestricted. */
  only?: string | undefined
  /**
   * The file or result through which the job uses the dataset without naming it. Set only for datasets that have
   * `only`.
   */
  via?: string | undefined
}

/** The provenance of a job's input, beyond what its datasets and archive show. It never leaves this node. */
export interface JobOrigin {
  /** The directories from which the job's archive was packed. */
  dirs?: string[]
  /** The workload's copy of that archive. */
  archive?: string
  /** Other files and directories whose content goes into the job. */
  paths?: string[]
  /** A JSON file with more such paths. A map has too many inputs to store with each worker. */
  inputList?: string
  /** The jobs whose results this job reads. */
  jobs?: string[]
  /** The paths where the workload stores the job's results. */
  results?: string[]
  /**
   * The value of the node's `only` setting (the allowed providers) when the workload was submitted, or
   * `KEPT_DEFAULT` or `KEPT_MEMBERS`. Absent for a job without a workload.
   */
  setting?: string | undefined
  /** A file with a known secret, for which only the user's own machines may get the job. */
  secretIn?: string | undefined
  /** Whether the workload replaces the job if it is stopped. */
  isReplica?: boolean
  /** Whether the workload resubmits the job if its provider is lost. */
  isRetried?: boolean
  /** For a job of a map that runs as a pipeline step: the pipeline and step that its cost also counts towards. */
  partOf?: string[]
  /** The study of which the job is a trial. */
  study?: string
  /** The workload's file that pins the commits of models loaded by name, relative to the data directory. */
  pins?: string | undefined
  /** The `DataLibrary.version` at the time when the job's datasets were determined. */
  checkedWith?: string
  /** The `addedAt` of each named dataset at that time, keyed by name. */
  checkedFor?: Record<string, number>
}
