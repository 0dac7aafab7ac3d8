/** The runner loads this before tests that use fast-check, which otherwise draws its own seeds. */
import { configureGlobal } from 'fast-check'
import { SEED } from '../test-helpers/seed.ts'

configureGlobal({ seed: SEED })
