/**
 * The planner's decisions as stories: plan/testdata/*.txt. Each line is a decision that differs
 * from the previous one, `rule: sentence`. A decision that only waits starts with dots.
 */
import { ok } from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { runTranscript } from '../../tools/test-helpers/transcript.ts'
import { isObject } from '../api/defaults.ts'
import type { JsonObject } from '../api/manifest.ts'
import { listAt, textAt } from '../api/read.ts'
import { TestWorld } from '../controller/testing/simulated-cluster.ts'

const SEED = 3
const RECONCILES_MAX = 600

class Story {
  #world: TestWorld | undefined

  async tell(command: string): Promise<readonly string[]> {
    const [verb = '', ...rest] = command.split(' ')
    const argument = rest.join(' ')
    switch (verb) {
      case 'cluster':
        this.#world = new TestWorld(SEED, parse(argument))
        return []
      case 'edit':
        this.#here.edit(parse(argument))
        return []
      case 'run':
        return this.#run(argument === '' ? RECONCILES_MAX : Number(argument))
      case 'kill':
        this.#here.deletePod(argument)
        return []
      case 'lose-disk':
        this.#here.loseDisk(Number(argument))
        return []
      case 'snapshot':
        this.#here.snapshot(rest[0] ?? '', Number(rest[1]))
        return []
      case 'issue':
        this.#here.issue(argument)
        return []
      case 'begin':
        this.#here.begin(parse(argument))
        return []
      case 'conditions':
        return this.#conditions()
      default:
        throw new Error(
          `${verb}: expected cluster, edit, run, kill, lose-disk, snapshot, issue, begin, conditions`,
        )
    }
  }

  get #here(): TestWorld {
    if (this.#world === undefined) throw new Error('a story begins with "cluster"')
    return this.#world
  }

  /** Runs until the cluster is settled, or for this many reconciliations. */
  async #run(reconciles: number): Promise<readonly string[]> {
    const lines: string[] = []
    for (let i = 0; i < reconciles; i++) {
      this.#here.tick()
      await this.#here.reconcile()
      const { step, rule, gate } = this.#here.plan
      const line = step.step === 'wait' ? `... ${step.message}` : `${rule}: ${step.message}`
      if (line !== lines[lines.length - 1]) lines.push(line)
      if (step.step === 'settled' && gate.isSettled) break
    }
    return lines
  }

  #conditions(): readonly string[] {
    return listAt(this.#here.cluster, 'status', 'conditions').flatMap(condition =>
      isObject(condition)
        ? [
            `${textAt(condition, 'type')} ${textAt(condition, 'status')}: ${textAt(condition, 'message')}`,
          ]
        : [],
    )
  }
}

function parse(text: string): JsonObject {
  return text === '' ? {} : (JSON.parse(text) as JsonObject)
}

/** The commands of each block: the text before the dashes, without comments. */
function commandsOf(text: string): readonly string[] {
  const blocks = text.split(/\n\n+/)
  return blocks.flatMap(block => {
    const lines = block.split('\n').filter(line => line !== '' && !line.startsWith('#'))
    const end = lines.indexOf('----')
    return end < 0 ? lines : lines.slice(0, end)
  })
}

const FILES = globSync(fileURLToPath(new URL('testdata/*.txt', import.meta.url))).sort()

for (const file of FILES) {
  test(`transcript ${file.slice(file.lastIndexOf('/') + 1)}`, async () => {
    // The runner is synchronous but the test world is not, so the answers are computed first.
    const story = new Story()
    const answers = new Map<number, readonly string[]>()
    const commands: string[] = []
    commands.push(...commandsOf(readFileSync(file, 'utf8')))
    for (const [i, command] of commands.entries()) answers.set(i, await story.tell(command))
    let at = 0
    runTranscript(file, () => answers.get(at++) ?? [])
  })
}

test('there are transcripts', () => {
  ok(FILES.length >= 4, 'the check found nothing to check')
})
