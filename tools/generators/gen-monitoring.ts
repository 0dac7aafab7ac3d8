/** Writes alerts, their tests and the dashboard: `node tools/generators/gen-monitoring.ts`. */

import { monitoringFiles } from '../monitoring/rules.ts'
import { writeFiles } from './gen-crd.ts'

if (import.meta.filename === process.argv[1]) writeFiles(monitoringFiles())
