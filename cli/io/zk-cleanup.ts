#!/usr/bin/env node
import { runCleanup } from './disk/cleanup.ts'
import { runProgram } from './program.ts'

await runProgram(terminal => runCleanup(process.argv.slice(2), terminal, process.env))
