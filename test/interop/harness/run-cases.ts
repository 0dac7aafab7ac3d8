/** What the launchers of scenarios with real processes share. */

export interface RunnableCase {
  readonly title: string
  /** Resolves to what has happened, and rejects if the case has failed. */
  readonly run: () => Promise<string>
}

/** Works through the items in order, with `jobs` of them at a time. */
export async function inJobs<T>(
  items: Iterable<T>,
  jobs: number,
  work: (item: T) => Promise<void>,
): Promise<void> {
  const waiting = [...items].values()
  const job = async (): Promise<void> => {
    for (const item of waiting) await work(item)
  }
  await Promise.all(Array.from({ length: Math.max(1, jobs) }, job))
}

/** Prints the story of each case, and exits with 1 if a case has failed or there is none. */
export async function runCasesAndExit(
  cases: readonly RunnableCase[],
  jobs: number,
): Promise<never> {
  let failed = 0
  await inJobs(cases, jobs, async ({ title, run }) => {
    const story = await run().catch((error: Error) => {
      failed++
      return `FAILED: ${error.message}`
    })
    console.log(`${title}:\n${story.replace(/^/gm, '    ')}`)
  })
  console.log(`${cases.length - failed} passed, ${failed} failed`)
  process.exit(failed === 0 && cases.length > 0 ? 0 : 1)
}
