// Exclusions for false positives: proposes an exclusion for a hit, and translates exclusions to SecLang.

/**
 * The range of rule IDs for each family of the Core Rule Set. `all` also covers the user's rules, but not the gateway's
 * own rules, which have higher IDs.
 */
export const ruleFamilies = {
  all: '1-2099999999',
  protocol: '920000-922999',
  lfi: '930000-930999',
  rfi: '931000-931999',
  rce: '932000-932999',
  php: '933000-933999',
  generic: '934000-934999',
  xss: '941000-941999',
  sqli: '942000-942999',
  fixation: '943000-943999',
  java: '944000-944999',
} as const;
export type RuleFamily = keyof typeof ruleFamilies;

/**
 * These core rules inspect the raw body of a form as well as its arguments, so they would still find an excluded field
 * in the body. An exclusion therefore hides the raw body from them. They still see all other fields as arguments.
 */
const rawBodyRules = { protocol: ['920272-920273', '921110'], java: [ruleFamilies.java] } as const;

/** An exclusion has either `rule` or `rules`. */
export interface Exclusion {
  readonly rule?: number | undefined;
  readonly rules?: RuleFamily | undefined;
  readonly variable?: string | undefined;
  readonly path?: string | undefined;
}

const indexOrId = /(?<=[./[])(?:\d+|[\da-f-]{16,})(?=$|[./\]])|(?<=[a-z]-)\d+(?=-[a-z])/gi;

/** Makes the name of a variable safe to print and paste, as a pattern that still matches it. Array indexes and IDs become `*`. */
export function generalise(name: string): string {
  const plain = name.replaceAll(/[^\w.:/@[\]~+-]/gu, '?').replaceAll(indexOrId, '*');
  return plain.length > 120 ? `${plain.slice(0, 120)}*` : plain;
}

/**
 * Whether a variable names a specific argument, header or cookie. A name that consists only of wildcards does not
 * count.
 */
export function namesField(variable: string): boolean {
  const [, name = ''] = /^(?:ARGS(?:_GET|_POST)?|REQUEST_COOKIES|REQUEST_HEADERS):(.*)$/s.exec(variable) ?? [];
  return /[\p{L}\p{N}]/u.test(name.replace(/^json\b/i, ''));
}

/** The exclusion names the variable where possible. The 920 rules count headers, so they are excluded for the whole path. */
export function proposeExclusion(rule: number, variable: string, path: string): Exclusion {
  const isValue = /^(ARGS|REQUEST_COOKIES|REQUEST_HEADERS|FILES)\w*:/.test(variable) && Math.floor(rule / 1000) !== 920;
  return { rule, ...(isValue && { variable }), path };
}

/**
 * Proposes to exempt an argument from all rules, because free text matches different rules each time. Returns null for
 * variables that are not arguments.
 */
export function proposeFieldExclusion(variable: string, path: string): Exclusion | null {
  const argument = variable.replace(/^ARGS_(?:GET|POST):/, 'ARGS:');
  return argument.startsWith('ARGS:') && namesField(argument) ? { rules: 'all', variable: argument, path } : null;
}

/** An exclusion as SecLang. The text has no single quotes, which would end a snippet of ingress-nginx. */
export function exclusionRule(exclusion: Exclusion, id: number): string {
  const { path } = exclusion;
  const action = removalsOf(exclusion).join();
  const head = `id:${id},phase:1,pass,nolog,t:none`;
  if (path === undefined) return `SecAction "${head},${action}"`;
  const pattern = path
    .split(/(?<=\/)\{[\w-]+\}(?=\/|$)/)
    .map(toPattern)
    .join(oneSegment);
  const condition = `SecRule REQUEST_FILENAME "@rx \\A${pattern}\\z"`;
  if (!/[*?]/.test(path)) return `${condition} "${head},${action}"`;
  // `/public/*` must not cover `/public/../admin`.
  return `${condition} "${head},chain"\nSecRule REQUEST_FILENAME "!@contains .." "t:none,${action}"`;
}

/**
 * The pattern for `{id}`: one path segment. It excludes `..`, `..;x` and backslashes, which some servers resolve to a
 * path outside the folder.
 */
const oneSegment = String.raw`[.]*[^/\x5c;.][^/\x5c]*`;

function removalsOf({ rule, rules, variable = '' }: Exclusion): string[] {
  const ids = rules === undefined ? String(rule) : ruleFamilies[rules];
  const [, collection, key] = /^(\w+)(?::(.*))?$/s.exec(variable) ?? [];
  if (collection === undefined) return [`ctl:ruleRemoveById=${ids}`];
  const selector = key === undefined ? '' : `:/^${toPattern(key.toLowerCase()).replaceAll('/', '\\x2f')}$/`;
  const targets = [`${ids};${collection}${selector}`];
  if (rules !== undefined && collection === 'ARGS')
    targets.push(`${ids};ARGS_GET${selector}`, `${ids};ARGS_POST${selector}`);
  if (rules !== undefined && (collection === 'ARGS' || collection === 'ARGS_POST'))
    for (const [family, ranges] of Object.entries(rawBodyRules))
      if (rules === 'all' || rules === family) targets.push(...ranges.map((range) => `${range};REQUEST_BODY`));
  return targets.map((target) => `ctl:ruleRemoveTargetById=${target}`);
}

/** Turns a glob into a regular expression. Punctuation becomes `\xNN`, so that SecLang does not interpret it either. */
function toPattern(glob: string): string {
  const special: Record<string, string> = { '*': '.*', '?': '.', '.': '[.]' };
  return glob.replaceAll(/[^\w/\u0080-\uFFFF-]/g, (sign) => special[sign] ?? `\\x${Buffer.from(sign).toString('hex')}`);
}
