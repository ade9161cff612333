// Parses mosquitto's `password_file` and `acl_file` (mosquitto.conf(5)). The operator reports their faults, and brokers apply them.
// Both files may come from a Secret, so a fault names a line but never quotes it.

import { isTopicFilter } from '#proxy/common/primitives/mqtt-topics.ts';

export interface LineFault {
  readonly line: number;
  /** The text continues a sentence that begins with "line N", and ends with a remedy. */
  readonly text: string;
}

/** Salts and hashes are base64. */
export type PasswordHash = { readonly salt: string; readonly hash: string } & (
  | { readonly kind: 'sha512' }
  | { readonly kind: 'pbkdf2'; readonly iterations: number }
  | { readonly kind: 'argon2id'; readonly memory: number; readonly passes: number; readonly parallelism: number }
);

export interface PasswordFile {
  readonly users: ReadonlyMap<string, PasswordHash>;
  /** The lines that define no usable user. The other lines still apply, as in mosquitto. */
  readonly skipped: readonly LineFault[];
}

export type TopicAccess = 'read' | 'write' | 'readwrite' | 'deny';

export interface TopicRule {
  readonly access: TopicAccess;
  readonly filter: string;
}

export interface AclFile {
  /**
   * The rules of each user. Rules before the first `user` line have the key `undefined`, and apply to anonymous
   * clients.
   */
  readonly users: ReadonlyMap<string | undefined, readonly TopicRule[]>;
  /**
   * The rules that apply to all clients. In a topic filter, `%u` stands for the user name and `%c` for the client id.
   */
  readonly patterns: readonly TopicRule[];
  /** A file with faults must not be used, because a misspelt line may have been meant to deny access. */
  readonly faults: readonly LineFault[];
}

/**
 * These limits are far above mosquitto's defaults. A proxy checks one password at a time, so a more expensive hash
 * would delay the logins of all other clients.
 */
export const maxHashCosts = { iterations: 1_000_000, memoryKiB: 128 * 1024, passes: 10, parallelism: 16 } as const;

const base64 = '[A-Za-z\\d+/]+={0,2}';
const saltedSha512 = new RegExp(`^\\$(?:6|7\\$([1-9]\\d*))\\$(${base64})\\$([A-Za-z\\d+/]{86}==)$`);
const argon2id = new RegExp(`^\\$argon2id\\$v=19\\$m=(\\d+),t=([1-9]\\d*),p=([1-9]\\d*)\\$(${base64})\\$(${base64})$`);
/**
 * Argon2 needs a salt of 8 bytes, which take 11 characters in base64. The same minimum applies to the hash, because a
 * wrong password would match a shorter hash too easily.
 */
const minArgon2Length = 11;
const accesses: readonly TopicAccess[] = ['read', 'write', 'readwrite', 'deny'];

export function readPasswordFile(text: string): PasswordFile {
  const users = new Map<string, PasswordHash>();
  const skipped: LineFault[] = [];
  for (const [line, content] of linesOf(text)) {
    const [name = '', stored = ''] = content.split(':').map((field) => field.trim());
    const hash =
      name === '' || stored === '' ? 'is not `name:hash`; add the user with `mosquitto_passwd`' : hashOf(stored);
    if (typeof hash === 'string') skipped.push({ line, text: hash });
    else users.set(name, hash);
  }
  return { users, skipped };
}

export function readAclFile(text: string): AclFile {
  const users = new Map<string | undefined, TopicRule[]>();
  const patterns: TopicRule[] = [];
  const faults: LineFault[] = [];
  let user: string | undefined;
  for (const [line, content] of linesOf(text)) {
    const [keyword, rest] = firstWord(content);
    if (keyword === 'user' && rest !== '') {
      user = rest;
      continue;
    }
    const isRule = keyword === 'topic' || keyword === 'pattern';
    const rule = isRule
      ? ruleOf(rest)
      : 'is not understood; write `user NAME`, `topic ACCESS TOPIC` or `pattern ACCESS TOPIC`';
    if (typeof rule === 'string') faults.push({ line, text: rule });
    else (keyword === 'pattern' ? patterns : users.getOrInsertComputed(user, () => [])).push(rule);
  }
  return { users, patterns, faults };
}

/** The lines that are neither empty nor comments, with their numbers. */
function* linesOf(text: string): Generator<readonly [number, string]> {
  for (const [index, line] of text.split(/\r\n?|\n/).entries()) {
    const content = line.trim();
    if (content !== '' && !content.startsWith('#')) yield [index + 1, content];
  }
}

function firstWord(text: string): readonly [word: string, rest: string] {
  const end = text.search(/[ \t]/);
  return end === -1 ? [text, ''] : [text.slice(0, end), text.slice(end).trim()];
}

function ruleOf(text: string): TopicRule | string {
  const [word, rest] = firstWord(text);
  const access = rest === '' ? 'readwrite' : accesses.find((each) => each === word);
  if (access === undefined)
    return 'has an unknown kind of access; write `read`, `write`, `readwrite` or `deny` before the topic';
  const filter = rest === '' ? word : rest;
  // mosquitto accepts any rule for `$share/`, although no message has such a topic.
  const isValid = isTopicFilter(filter.replace(/^\$share\//, 'share/'));
  return isValid
    ? { access, filter }
    : 'has no valid topic; `+` and `#` must each be a whole level, and `#` must be the last one';
}

function hashOf(stored: string): PasswordHash | string {
  const tooCostly =
    'has a hash that takes too long to check; set the password again with the defaults of `mosquitto_passwd`';
  const [, iterations, salt, hash] = saltedSha512.exec(stored) ?? [];
  if (salt !== undefined && hash !== undefined) {
    if (iterations === undefined) return { kind: 'sha512', salt, hash };
    return Number(iterations) > maxHashCosts.iterations
      ? tooCostly
      : { kind: 'pbkdf2', iterations: Number(iterations), salt, hash };
  }
  const [, m, t, p, argonSalt = '', argonHash = ''] = argon2id.exec(stored) ?? [];
  const [memory, passes, parallelism] = [Number(m), Number(t), Number(p)];
  if (Math.min(argonSalt.length, argonHash.length) < minArgon2Length || memory < 8 * parallelism)
    return 'has no hash that `mosquitto_passwd` writes; hash cleartext passwords with `mosquitto_passwd -U`';
  if (memory > maxHashCosts.memoryKiB || passes > maxHashCosts.passes || parallelism > maxHashCosts.parallelism)
    return tooCostly;
  return { kind: 'argon2id', memory, passes, parallelism, salt: argonSalt, hash: argonHash };
}
