/** The entry point. It installs signal handlers before it loads anything else. */
import { stopEarly } from '../lib/base/io/early-stop.ts'

stopEarly()
await import('./run.ts')
