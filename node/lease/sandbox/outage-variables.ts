/** Keeps Ray from giving up a member of a job that rides out outages. */
import { OUTAGE_TIMEOUT_MS } from '../../core/outage.ts'

const TIMEOUT_MS = String(OUTAGE_TIMEOUT_MS)
const TIMEOUT_S = String(OUTAGE_TIMEOUT_MS / 1000)
/** gRPC takes this interval to mean no keepalives. */
const NEVER_MS = String(2 ** 31 - 1)

/** A killed process closes its connections, so Ray still notices that at once. */
const DEFAULTS: Readonly<Record<string, string>> = {
  RAY_health_check_timeout_ms: TIMEOUT_MS,
  RAY_grpc_keepalive_time_ms: NEVER_MS,
  RAY_grpc_keepalive_timeout_ms: TIMEOUT_MS,
  RAY_grpc_client_keepalive_time_ms: NEVER_MS,
  RAY_grpc_client_keepalive_timeout_ms: TIMEOUT_MS,
  RAY_gcs_rpc_server_reconnect_timeout_s: TIMEOUT_S,
  RAY_gcs_server_request_timeout_seconds: TIMEOUT_S,
  RAY_subscriber_timeout_ms: TIMEOUT_MS,
  RAY_fetch_fail_timeout_milliseconds: TIMEOUT_MS,
  // Read by `swarm.train`.
  SWARM_OUTAGE_TIMEOUT_S: TIMEOUT_S
}

/** The variables for all processes of the job. Its own values take precedence. */
export function outageVariables(jobEnv: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(DEFAULTS).map(([name, value]) => [name, jobEnv[name] ?? value]))
}
