/** The entry point. It installs its signal handlers before it loads the rest of the server. */
import { stopEarly } from '../lib/base/io/early-stop.ts'

stopEarly()
await import('./io/start.ts')
