#!/usr/bin/env node
import { launch } from './launch.js'

await launch('dist/zk/zk-cli.js', 'cli/io/zk-cli.ts')
