/** Mistakes in the archive, for `npm run sim:archive -- --mutants`. */
import type { Mutant } from './mutant.ts'

/** `scene` is a part of the name of an episode. */
export const ARCHIVE_MUTANTS: readonly Mutant[] = [
  {
    name: "the owner's name is not compared",
    file: 'archive/ownership.ts',
    find: 'header?.owner === undefined || header.owner === owner',
    replace: 'true',
    scene: 'second place',
  },
  {
    name: 'an ensemble needs no data of the archive',
    file: 'archive/io/admission.ts',
    find: '!descends && (await holdsData(store, line))',
    replace: 'false',
    scene: 'same destination',
  },
  {
    name: 'a successor does not wait for silence',
    file: 'archive/io/admission.ts',
    find: '!(await areSilent(options, catalog, [parent]))',
    replace: 'false',
    scene: 'second place',
  },
  {
    name: 'a copy succeeds an original that has outlived it',
    file: 'archive/io/admission.ts',
    find: 'descends && hasOutlived(parent, candidate, Date.now())',
    replace: 'false',
    scene: 'second place',
  },
  {
    name: 'two archivers claim at once',
    file: 'archive/io/admission.ts',
    find: 'key === keyOf(named) || catalog.listed.has(key)',
    replace: 'true',
    scene: 'start together',
  },
  {
    name: 'an archiver writes on after a take-over',
    file: 'archive/ownership.ts',
    find: 'if (replacementOf(timelines, name) !== undefined) return true',
    replace: '',
    scene: 'original returns',
  },
  {
    name: 'the clock chooses the newest timeline',
    file: 'archive/choice.ts',
    find: '[newestOf(catalog, choice)]',
    replace: 'all.toSorted((a, b) => a.untilMs - b.untilMs).slice(-1)',
    scene: 'clock is wrong',
  },
  {
    name: 'a predecessor that has grown is no fork',
    file: 'archive/descent.ts',
    find: 'earlier.end <= (later.follows.get(earlier.name) ?? -1n) && !overlaps(later, earlier)',
    replace: 'later.follows.has(earlier.name)',
    scene: 'original returns',
  },
  {
    name: "retention trusts the archiver's clock",
    file: 'archive/io/pruner.ts',
    find: 'Math.min(Date.now(), this.#storeClock.nowMs, byLeaderMs)',
    replace: 'Date.now()',
    scene: 'clock is wrong',
  },
  {
    name: 'retention does not verify what stays',
    file: 'archive/io/pruner.ts',
    find: 'await this.#areSound(expiry.bases)',
    replace: 'true',
    scene: 'decays',
  },
  {
    name: 'retention deletes every other timeline that is old',
    file: 'archive/io/pruner.ts',
    find: 'const { rounds } = await this.#verifiedExpiry(catalog, own)',
    replace:
      'const rounds = [...(await this.#verifiedExpiry(catalog, own)).rounds, catalog.timelines.flatMap(each => each !== own && each.untilMs < this.#sinceMs() ? each.objects.map(keyOf) : [])]',
    scene: 'is restored',
  },
  {
    name: 'a full store is not pruned for a new timeline',
    file: 'archive/io/upkeep.ts',
    find: 'if (catalog && parent)',
    replace: 'if (false)',
    scene: 'is full',
  },
  {
    name: 'the store is checked once a day',
    file: 'archive/io/upkeep.ts',
    find: 'this.#checkBackoff.reset()',
    replace: 'return void (notBeforeMs.check = performance.now() + 86_400_000)',
    scene: 'all objects',
  },
  {
    name: 'a lost timeline leaves no trace',
    file: 'archive/catalog.ts',
    find: 'header?.firstZxid !== undefined && !header.pending',
    replace: 'false',
    scene: 'folder of',
  },
  {
    name: 'the status promises what retention has deleted',
    file: 'archive/io/archiver.ts',
    find: 'copiesMs.findLast(each => each <= sinceMs) ??',
    replace: '',
    scene: 'idle time',
  },
]
