/** All scenarios, in the order in which they run. Those that need a new guest afterward come last. */
import type { ImageScenario, Scenario } from '../scenario.ts'
import { ubuntuProfiles } from './apparmor.ts'
import { attestation, sameImage } from './attestation.ts'
import { badDisks, changedBoot } from './changed-boot.ts'
import { apt, datasets, image, requirements } from './contents.ts'
import { removal, update } from './installation.ts'
import { needrestart, sleep, sleepRefused } from './interruptions.ts'
import { memory, ray, sharedJob } from './jobs.ts'
import { egress, firewall } from './network.ts'
import { bugReport, doctor, ownJobs, service, setup } from './owner.ts'
import { powerCut, reboot } from './restarts.ts'
import { confinement } from './confinement.ts'

export const SCENARIOS: readonly Scenario[] = [
  setup,
  doctor,
  service,
  sharedJob,
  ray,
  memory,
  datasets,
  requirements,
  image,
  apt,
  egress,
  firewall,
  ownJobs,
  bugReport,
  ubuntuProfiles,
  confinement,
  needrestart,
  sleep,
  sleepRefused,
  reboot,
  powerCut,
  removal,
  update
]

export const IMAGE_SCENARIOS: readonly ImageScenario[] = [attestation, changedBoot, badDisks, sameImage]
