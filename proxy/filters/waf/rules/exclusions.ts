// Exclusions for false alarms: the one to propose for a hit, and its form in SecLang.

export interface Exclusion {
  readonly rule: number;
  readonly variable?: string | undefined;
  readonly path?: string | undefined;
}

/** Makes a client's text safe to print and paste, as a pattern that still matches it. Array indexes and IDs become `*`. */
export function generalise(text: string): string {
  const plain = text.replaceAll(/[^\w.:/@[\]~+-]/gu, '?').replaceAll(/(?<=[a-z][./[])\d+(?=$|[./\]])/gi, '*');
  return plain.length > 120 ? `${plain.slice(0, 120)}*` : plain;
}

/** The exclusion names the variable where possible. The 920 rules count headers, so they are excluded for the whole path. */
export function proposeExclusion(rule: number, variable: string, path: string): Exclusion {
  const isValue = /^(ARGS|REQUEST_COOKIES|REQUEST_HEADERS|FILES)\w*:/.test(variable) && Math.floor(rule / 1000) !== 920;
  return { rule, ...(isValue && { variable }), path };
}

/** An exclusion as SecLang. The text has no single quotes, which would end a snippet of ingress-nginx. */
export function exclusionRule({ rule, variable, path }: Exclusion, id: number): string {
  const [, collection, key] = /^(\w+)(?::(.*))?$/s.exec(variable ?? '') ?? [];
  const target =
    key === undefined ? collection : `${collection}:/^${toPattern(key.toLowerCase()).replaceAll('/', '\\x2f')}$/`;
  const action = target === undefined ? `ctl:ruleRemoveById=${rule}` : `ctl:ruleRemoveTargetById=${rule};${target}`;
  const head = `id:${id},phase:1,pass,nolog,t:none`;
  if (path === undefined) return `SecAction "${head},${action}"`;
  const condition = `SecRule REQUEST_FILENAME "@rx \\A${toPattern(path)}\\z"`;
  if (!/[*?]/.test(path)) return `${condition} "${head},${action}"`;
  // `/public/*` must not cover `/public/../admin`.
  return `${condition} "${head},chain"\nSecRule REQUEST_FILENAME "!@contains .." "t:none,${action}"`;
}

/** Turns a glob into a regular expression. Punctuation becomes `\xNN`, so that SecLang does not interpret it either. */
function toPattern(glob: string): string {
  const special: Record<string, string> = { '*': '.*', '?': '.', '.': '[.]' };
  return glob.replaceAll(/[^\w/\u0080-\uFFFF-]/g, (sign) => special[sign] ?? `\\x${Buffer.from(sign).toString('hex')}`);
}
