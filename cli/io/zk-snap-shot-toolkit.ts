#!/usr/bin/env node
import { runSnapshotToolkit } from './disk/snapshot-toolkit.ts'
import { runProgram } from './program.ts'

await runProgram(async terminal => await runSnapshotToolkit(process.argv.slice(2), terminal))
