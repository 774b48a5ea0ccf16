/**
 * The ports that Ray uses. They are the same in every job, because each job has a network namespace of its own. Only
 * the job's members can reach them.
 */
export const RayPort = {
  gcs: 20001,
  nodeManager: 20002,
  objectManager: 20003,
  runtimeEnvAgent: 20004,
  metricsExport: 20005,
  dashboardAgentHttp: 20006,
  dashboardAgentGrpc: 20007,
  /** The launcher listens here. The first connection starts the dashboard, which listens on `dashboardOnDemand`. */
  dashboard: 20008,
  rayClient: 20009,
  dashboardOnDemand: 20010,
  /** The lead's launcher serves its files to Ray's libraries on the other members. */
  leadFiles: 20011,
  /** Ports of workers and drivers. They end below the kernel's ephemeral ports, which begin at 32768. */
  firstWorker: 20100,
  lastWorker: 32000
} as const
