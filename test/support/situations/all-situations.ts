// This module lists the situations of `top` and `doctor`.
import { doctorDatabaseSituations } from './doctor-database-situations.js'
import { doctorSituations } from './doctor-situations.js'
import { leakSituations } from './leak-situations.js'
import type { Situation } from './situation.js'
import { sharedDoctorSituations, topSituations } from './top-situations.js'

export const situations: readonly Situation[] = [
  ...doctorSituations,
  ...doctorDatabaseSituations,
  ...sharedDoctorSituations,
  ...topSituations,
  ...leakSituations,
]
