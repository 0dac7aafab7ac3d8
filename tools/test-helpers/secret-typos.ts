/** Marked secrets, and the typos that people make around them. */
import fc from 'fast-check'

/** Every secret consists of this mark, so that a piece of one is found too. */
export const MARK = 'qZx9'
/** Short, long, and with the characters that mean something in one of the formats. */
export const SECRETS: readonly string[] = [
  MARK,
  MARK.repeat(4),
  `${MARK}/${MARK}+${MARK}${MARK}==`,
  `${MARK}-${MARK}:${MARK}`,
  `#${MARK}${MARK}`,
  `${MARK}@${MARK}.${MARK}`,
]

export interface Typo {
  /** Says what is wrong, for the message of a failed test. */
  readonly name: string
  readonly kind: 'join' | 'character' | 'comment' | 'place'
  readonly text: string
}

const INSERTED = [' ', '\n', '=', ':', '"', "'", '\\', '${', 'x']
/** The settings that people take for the place of a password. */
const WRONG_PLACES: readonly (readonly [RegExp, string])[] = [
  [/Store\.password=/, 'Store.passwordPath='],
  [/Store\.password=/, 'Store.location='],
  [/Store\.password=/, 'Store.type='],
  [/superDigest=/, 'digestAlg='],
  [/SASLAuthenticationProvider\.superPassword=/, 'dashboard.credentials='],
  [/(?<=PASSWORDS?)=/, '_FILE='],
  [/STORE_PASSWORD=/, 'STORE_FILE='],
  [/^AWS_SECRET_ACCESS_KEY=/, 'ZK_S3_KEYS='],
  [/^AZURE_STORAGE_(KEY|SAS_TOKEN)=/, 'ZK_AZURE_KEYS='],
]

/**
 * Returns every text that has one typo in or just before a setting with a secret. `separator`
 * stands between the settings. All other settings stay whole, so no typo makes up an address.
 */
export function typosIn(settings: readonly string[], separator: '\n' | ' '): readonly Typo[] {
  return settings.flatMap((setting, at) => {
    if (!setting.includes(MARK)) return []
    const before = settings.slice(0, at).join(separator)
    const typo = (kind: Typo['kind'], changed: string, gap: string = separator): Typo => {
      const start = at === 0 ? changed : before + gap + changed
      const name = JSON.stringify(gap === separator ? changed : settings[at - 1] + gap + changed)
      return { kind, name, text: [start, ...settings.slice(at + 1)].join(separator) }
    }
    const gaps = separator === '\n' ? ['', ' ', '\\\n', ', ', ' # '] : ['', ',', '\\']
    return [
      ...(at === 0 ? [] : gaps.map(gap => typo('join', setting, gap))),
      ...['#', '# ', '//'].map(sign => typo('comment', sign + setting)),
      ...WRONG_PLACES.filter(([right]) => right.test(setting)).map(([right, wrong]) =>
        typo('place', setting.replace(right, wrong)),
      ),
      ...slipsIn(setting).map(changed => typo('character', changed)),
    ]
  })
}

function slipsIn(text: string): readonly string[] {
  return Array.from({ length: text.length }, (_, i) => {
    const [start, rest] = [text.slice(0, i), text.slice(i)]
    const swapped = start + rest.charAt(1) + rest.charAt(0) + rest.slice(2)
    return [start + rest.slice(1), swapped, ...INSERTED.map(each => start + each + rest)]
  }).flat()
}

/** Picks about equally many typos of each kind, because slips of one character are most of all. */
export function pickTypos<T extends Typo>(
  all: readonly T[],
  count: number,
  seed: number,
): readonly T[] {
  const kinds = [...Map.groupBy(all, ({ kind }) => kind).values()]
  const indexes = fc.sample(fc.noBias(fc.nat()), { numRuns: count, seed })
  return indexes.map((index, i) => {
    const ofKind = kinds[(i + seed) % kinds.length]!
    return ofKind[index % ofKind.length]!
  })
}

/** Puts one of `others` before each secret. `shift` chooses which. */
export function mixed(
  secrets: readonly string[],
  others: readonly string[],
  shift: number,
): string[] {
  return secrets.flatMap((secret, i) => [others[(i + shift) % others.length]!, secret])
}

/** Reads a file of variables, as systemd does. */
export function variablesOf(text: string): Record<string, string> {
  const lines = text.split('\n').map(line => /^\s*([^#=\s]+)=(.*)$/.exec(line))
  return Object.fromEntries(lines.flatMap(match => (match ? [[match[1], match[2]]] : [])))
}

/** Returns the surroundings of the first secret in `text`, if there is one. */
export function leakIn(text: string): string | undefined {
  const at = text.toLowerCase().indexOf(MARK.toLowerCase())
  return at < 0 ? undefined : text.slice(Math.max(0, at - 200), at + 60)
}

/** The lines of a JAAS file in which each password is `secret`. */
export function jaasLines(secret: string): readonly string[] {
  const module = 'org.apache.zookeeper.server.auth.DigestLoginModule required'
  return [
    `Server {\n${module}`,
    `user_super="${secret}"`,
    `user_ann="${secret}"`,
    `previous_ann="${secret}"`,
    'user_bob="${login.of.bob}"',
    `subtrees_ann="/app";\n};\nQuorumServer {\n${module}`,
    `user_member="${secret}";`,
    `};\nQuorumLearner {\n${module}\nusername="member"`,
    `password="${secret}";`,
    '};',
  ]
}
