/** All mistakes that `npm run sim:mutants` makes on purpose. */

import { CONSENSUS } from './consensus.ts'
import { CRASHES } from './crashes.ts'
import { KNOWN_WRONG } from './known-wrong.ts'
import { LEASES } from './leases.ts'
import { LIVENESS } from './liveness.ts'
import type { Mutant } from './mutant.ts'
import { SERVICE } from './service.ts'
import { SESSION_PASSWORDS } from './session-passwords.ts'
import { STORAGE } from './storage.ts'

export const MUTANTS: readonly Mutant[] = [
  ...CONSENSUS,
  ...CRASHES,
  ...KNOWN_WRONG,
  ...STORAGE,
  ...SERVICE,
  ...LEASES,
  ...SESSION_PASSWORDS,
  ...LIVENESS,
]
