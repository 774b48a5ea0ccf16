/** The components of a running node, in the order in which `create.ts` creates them. */
import type { Attestation } from '../attestation/attestation.ts'
import type { AuditNode } from '../audit/audit.ts'
import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import type { DataNode } from '../../files/data/data-node.ts'
import type { TransferServer } from '../../files/transfer/server.ts'
import type { Alerts } from '../alerts/watch.ts'
import type { ServiceInvitations } from '../invitations/invited.ts'
import type { Machines } from '../machines/machines.ts'
import type { MemberAdmin } from '../members/admin.ts'
import type { Upgrade } from '../members/upgrade.ts'
import type { MeasuredProviders } from '../measuring/measured-providers.ts'
import type { PeopleNode } from '../people/people-node.ts'
import type { OwnerLink } from '../tokens/owner-link.ts'
import type { TokenNode } from '../tokens/token-node.ts'
import type { UsageCollector } from '../usage/collector.ts'
import type { Facilities } from '../hosted/facilities.ts'
import type { PeerServices } from '../peer-services.ts'
import type { Mandates } from '../projects/mandate.ts'
import type { ProjectNode } from '../projects/project-node.ts'
import type { DoubleLeases } from '../double-leases/double-leases.ts'
import type { TrustNode } from '../trust/trust.ts'
import type { Proofs } from '../double-leases/proofs.ts'
import type { Connection } from './assembly/connection.ts'
import type { Exchange } from './assembly/exchange.ts'
import type { Foundation } from './assembly/foundation.ts'
import type { RunningProtocol } from './assembly/interpreter.ts'
import type { Records } from './assembly/records.ts'
import type { Hosting } from './host/hosting.ts'
import type { PathFollower } from './path-follower.ts'
import type { UsageFollower } from './usage-follower.ts'
import type { PoolRole } from './pool-role.ts'
import type { MonthlyLimit } from '../limit/monthly-limit.ts'
import type { Wallet } from '../wallet/wallet.ts'

export interface NodeParts extends Foundation, Connection, Records, Exchange, RunningProtocol {
  version: string
  /** Serves peers' requests about the jobs on this node. */
  server: Pick<TransferServer, 'closeAttachments'>
  /** Tracks the network paths between the members of this node's jobs. */
  paths: PathFollower
  /** Tracks the resource usage of the members of this node's jobs. */
  usage: UsageFollower
  data: DataNode
  attestation: Attestation
  audit: AuditNode
  /** Invitations to services, and their connections. */
  invited: ServiceInvitations
  /** The monthly spending limit. */
  limit: MonthlyLimit
  /** The list of the user's, friends' and private network's machines. */
  machines: Machines
  /** The members of a managed network. */
  memberAdmin: MemberAdmin
  networkUsage: UsageCollector
  upgrade: Upgrade
  /** Friends, bans and other contacts. */
  people: PeopleNode
  /** Project keys. */
  projects: ProjectNode
  mandates: Mandates
  peerServices: PeerServices
  facilities: Facilities
  /** Join tokens. */
  tokens: TokenNode
  /** The connection to the node whose join token this provider used. */
  ownerLink: OwnerLink
  wallet: Wallet
  poolRole: PoolRole | undefined
  /** Detects double leases by comparing providers' signed lease intervals with other nodes. */
  promises: DoubleLeases
  /** The verified proofs of double leases. */
  proofs: Proofs
  /** Benchmarks of providers' GPUs. */
  measured: MeasuredProviders
  /** Limits how much each provider may be paid. */
  trust: TrustNode
  settings: ProviderSettings
  /** Why the node could not be confined, if it should have been. */
  confinementProblem: string | undefined
  /** Whether the owner has set `--max-term`, which goes before the network's limit. */
  hasOwnMaxTerm: boolean
  hosting: Hosting
  /** Warnings for the owner. */
  alerts: Pick<Alerts, 'views'>
  /** Aborted when the node begins to close. From then on, the node's methods throw the abort reason. */
  stopping: AbortController
  /** Closes all parts, in reverse order of creation. */
  teardown: () => Promise<void>
}
