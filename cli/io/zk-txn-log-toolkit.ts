#!/usr/bin/env node
import { runTxnLogToolkit } from './disk/txn-log-toolkit.ts'
import { runProgram } from './program.ts'

await runProgram(async terminal => {
  return await runTxnLogToolkit(process.argv.slice(2), terminal, process.stdin)
})
