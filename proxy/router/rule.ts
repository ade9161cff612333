// A compiled rule. It depends only on its own unit and does not know its owner or position, so it can be rebuilt on its
// own.

import { identityOf } from '#proxy/common/contract/units/identity.ts';
import { routeKeyOf } from '#proxy/common/contract/reports/host-traffic.ts';
import { openPath } from '#proxy/common/contract/units/open-path.ts';
import { anchoredLiteral, type Regexp, compile } from '#proxy/common/primitives/text/regexp.ts';
import type { OwnerContent, PathContent, RuleContent } from '#proxy/common/contract/units/units.ts';
import type { ShareSessions } from '#proxy/common/contract/units/session-persistence.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { sessionTokensOf } from '#proxy/protocols/exchange/session-token.ts';
import { RouterBuildError, buildAt } from './build-error.ts';
import { type Conditions, compileConditions } from './conditions.ts';
import { type HeaderSetter, compileHeaderSetters } from './header-template.ts';
import { type CompiledHost, anyHost, compileHost } from './hosts/host.ts';
import { type IpFilter, compileIpFilter } from './clients/ip-filter.ts';
import { type PathPattern, type RewritePart, parsePattern, parseRewriteTarget } from './pattern.ts';
import { PatternTree } from './pattern-tree.ts';
import type { PipelineSlot } from './pipeline-slot.ts';

export interface CompiledPath<T = unknown> {
  readonly index: number;
  /** Unlike `index`, this identifies the path across edits of its rule. */
  readonly key: number;
  /**
   * Null until the rule is edited. Then the place of this route in the newest version, for its statistics. The index is
   * -1 if the route has been removed.
   */
  place: { rule: string; pathIndex: number } | null;
  readonly exact: string;
  readonly prefix: string;
  /** Length of `prefix` in UTF-8. */
  readonly prefixBytes: number;
  readonly regexp: Regexp | null;
  /** Literal prefix of every match of `regexp`; empty if there is none. */
  readonly regexpLiteral: string;
  /** The length at which `regexp` ranks under longest-match routing. */
  readonly regexpLength: number;
  /** If set, orders paths of the same rank in place of their conditions (match-index.ts). */
  readonly matchOrder: readonly number[] | null;
  /** Null = any caller. */
  readonly callers: ReadonlySet<string> | null;
  readonly methods: readonly string[];
  readonly headers: Conditions | null;
  readonly queries: Conditions | null;
  readonly ipFilter: IpFilter | null;
  /** Probability that the path takes a request that matches it. */
  readonly chance: number;
  /**
   * If a request belongs to one of these sessions, the session decides whether the path takes the request, and `chance`
   * is ignored.
   */
  readonly sessions: ShareSessions | null;
  readonly yields: boolean;
  readonly rewriteTarget: string;
  /** null = the path answers 503. */
  readonly slot: PipelineSlot<T> | null;
  /** Pipelines that run before the pipeline in `slot`. */
  readonly through: readonly PipelineSlot<T>[] | null;
  /** Pipelines that run after it, with their conditions as in the unit. */
  readonly after:
    | readonly { readonly pipeline: PipelineSlot<T>; readonly depth: number; readonly always: boolean }[]
    | null;
  readonly rewritesLast: boolean;
  /** If set, the path redirects to HTTPS. */
  readonly redirect: PathContent['redirect'] | null;
  /** 0 = the owner's; negative = no limit. */
  readonly clientMaxBodySize: number;
  readonly setters: readonly HeaderSetter[];
  /** Identical for paths that set the same headers. */
  readonly settersKey: string;
  readonly accessLog: PathContent['accessLog'];
  readonly tracing: PathContent['tracing'];
}

/** A path under the RadixTree semantics. */
export interface PatternPath<T = unknown> {
  readonly path: CompiledPath<T>;
  readonly pattern: PathPattern;
  /** null = no rewriting. */
  readonly rewrite: readonly RewritePart[] | null;
}

export interface RulePatterns<T = unknown> {
  readonly statics: readonly { readonly text: string; readonly path: PatternPath<T> }[];
  /** Patterns by static prefix. Each tree matches the text after its prefix. */
  readonly trees: readonly { readonly prefix: string; readonly tree: PatternTree<PatternPath<T>> }[];
}

/** Longest static text that a pattern with captures may begin with. */
const maxPatternPrefixLength = 4095;

/** Greater than the limit of any object. The order numbers used by lookups leave room for this many. */
const maxPaths = 100_000;

const noHosts: readonly CompiledHost[] = [];

export class CompiledRule<T = unknown> {
  readonly name: string;
  /** The name under which the rule is counted in metrics. */
  readonly identity: string;
  /** Claimed hosts. A rule without hosts claims all of them; an unreadable rule may claim none. */
  readonly hosts: readonly CompiledHost[];
  /** Identical for rules with the same hosts. */
  readonly hostsKey: string;
  readonly exceptHosts: readonly CompiledHost[];
  /** The name of the owner whose listener filters must run before a request is served by this rule. */
  readonly listenerFilters: string | undefined;
  readonly ipFilter: IpFilter | null;
  readonly paths: readonly CompiledPath<T>[];
  /** Pattern of a path without text; `` = such a path matches nothing. */
  private readonly openPattern: string;
  private parsed: RulePatterns<T> | null = null;

  constructor(
    name: string,
    parts: {
      identity?: string;
      hosts: readonly CompiledHost[];
      exceptHosts?: readonly CompiledHost[] | undefined;
      listenerFilters?: string | undefined;
      ipFilter: IpFilter | null;
      paths: readonly CompiledPath<T>[];
    },
    openPattern = '',
  ) {
    this.name = name;
    this.identity = parts.identity ?? name;
    this.hosts = parts.hosts;
    this.hostsKey = parts.hosts
      .map((host) => host.key)
      .toSorted()
      .join('\n');
    this.exceptHosts = parts.exceptHosts ?? noHosts;
    this.listenerFilters = parts.listenerFilters;
    this.ipFilter = parts.ipFilter;
    this.paths = parts.paths;
    this.openPattern = openPattern;
  }

  /** The paths as patterns, parsed on the first call. Throws RouterBuildError. */
  patterns(): RulePatterns<T> {
    this.parsed ??= compilePatterns(this.name, this.paths, this.openPattern);
    return this.parsed;
  }
}

/** Throws RouterBuildError. With `radix`, the paths are validated as patterns immediately. */
export function compileRule<T = unknown>(
  name: string,
  content: RuleContent,
  slot: (pipelineUnit: string) => PipelineSlot<T>,
  semantics: OwnerContent['semantics'] = 'ordered',
): CompiledRule<T> {
  if (content.paths.length > maxPaths) {
    throw new RouterBuildError(name, 'paths', `has ${content.paths.length} entries; ${maxPaths} are possible`);
  }
  const hosts = content.hosts.map((host, i) => buildAt(name, `hosts[${i}].value`, () => compileHost(host)));
  const rule = new CompiledRule<T>(name, {
    identity: identityOf({ name, content }),
    hosts: hosts.length === 0 ? [anyHost] : hosts,
    exceptHosts: content.exceptHosts?.map((host, i) =>
      buildAt(name, `exceptHosts[${i}].value`, () => compileHost(host)),
    ),
    listenerFilters: content.listenerFilters,
    ipFilter: compileIpFilter(name, 'ipFilter', content.ipFilter),
    paths: content.paths.map((path, index) => compilePath(name, path, index, slot)),
  });
  if (semantics === 'radix') rule.patterns();
  return rule;
}

/** For a rule that cannot be built and has no previous version: its valid hosts stay claimed and answer 503. */
export function closedRule<T = unknown>(name: string, content: RuleContent): CompiledRule<T> {
  const hosts: CompiledHost[] = content.hosts.length === 0 ? [anyHost] : [];
  for (const host of content.hosts) {
    try {
      hosts.push(compileHost(host));
    } catch (error) {
      if (!(error instanceof Error)) throw error; // an expression that RE2 refuses: that host is not readable
    }
  }
  const paths = [compilePath<T>(name, openPath, 0, unusedSlot)];
  return new CompiledRule<T>(name, { identity: identityOf({ name, content }), hosts, ipFilter: null, paths }, '/*');
}

function unusedSlot(): never {
  throw new Error('a path without a pipeline asks for no slot');
}

function compilePath<T>(
  unit: string,
  content: PathContent,
  index: number,
  slot: (pipelineUnit: string) => PipelineSlot<T>,
): CompiledPath<T> {
  const at = `paths[${index}]`;
  const { path, pathPrefix, pathRegexp, rewriteTarget, share } = content;
  if (rewriteTarget !== '' && path === '' && pathPrefix === '' && pathRegexp === '') {
    throw new RouterBuildError(unit, `${at}.rewriteTarget`, 'needs one of path, pathPrefix and pathRegexp');
  }
  for (const name of Object.keys(content.setHeaders)) {
    if (!isToken(name)) {
      throw new RouterBuildError(
        unit,
        `${at}.setHeaders`,
        `"${name.slice(0, 80)}" is not a valid header name (RFC 9110 5.1)`,
      );
    }
  }
  const headers = content.headers.map((header) => ({ ...header, key: header.key.toLowerCase() }));
  return {
    // Fields that every request reads are kept together.
    slot: content.pipeline === null ? null : slot(content.pipeline),
    through: content.through?.map((name) => slot(name)) ?? null,
    after: content.after?.map(({ pipeline, ...when }) => ({ ...when, pipeline: slot(pipeline) })) ?? null,
    rewritesLast: content.rewritesLast === true,
    redirect: content.redirect ?? null,
    clientMaxBodySize: content.clientMaxBodySize,
    tracing: content.tracing,
    settersKey: Object.keys(content.setHeaders).length === 0 ? '' : JSON.stringify(content.setHeaders),
    setters: compileHeaderSetters(content.setHeaders),
    accessLog: content.accessLog,
    rewriteTarget,
    index,
    key: routeKeyOf(content),
    place: null,
    exact: path,
    prefix: pathPrefix,
    prefixBytes: Buffer.byteLength(pathPrefix, 'utf8'),
    regexp: pathRegexp === '' ? null : buildAt(unit, `${at}.pathRegexp`, () => compile(pathRegexp)),
    regexpLiteral: anchoredLiteral(pathRegexp),
    regexpLength: content.pathLength ?? 0,
    matchOrder: content.matchOrder ?? null,
    callers: content.callers === undefined ? null : new Set(content.callers),
    methods: content.methods,
    headers: compileConditions(unit, `${at}.headers`, headers, content.matchAllHeader),
    queries: compileConditions(unit, `${at}.queries`, content.queries, content.matchAllQuery),
    ipFilter: compileIpFilter(unit, `${at}.ipFilter`, content.ipFilter),
    yields: content.yields === true,
    chance: share === undefined ? 1 : share.weight / (share.weight + share.rest),
    sessions: share?.sessions ?? null,
  };
}

function compilePatterns<T>(unit: string, paths: readonly CompiledPath<T>[], openPattern: string): RulePatterns<T> {
  const statics: { text: string; path: PatternPath<T> }[] = [];
  const trees = new Map<string, PatternTree<PatternPath<T>>>();
  for (const [i, path] of paths.entries()) {
    const text = path.exact === '' ? openPattern : path.exact;
    if (text === '') continue; // pathPrefix and pathRegexp do not exist here: such an entry matches nothing
    const pattern = buildAt(unit, `paths[${i}].path`, () => parsePattern(text));
    const { rewriteTarget } = path;
    const rewrite =
      rewriteTarget === ''
        ? null
        : buildAt(unit, `paths[${i}].rewriteTarget`, () => parseRewriteTarget(rewriteTarget, pattern.names));
    const entry = { path, pattern, rewrite };
    if (pattern.isStatic) {
      statics.push({ text, path: entry });
      continue;
    }
    const [first, ...behind] = pattern.segments;
    const prefix = first?.kind === 'static' ? first.text : '';
    if (prefix.length > maxPatternPrefixLength) {
      throw new RouterBuildError(unit, `paths[${i}].path`, `is longer than ${maxPatternPrefixLength} characters`);
    }
    const tree = trees.get(prefix) ?? new PatternTree<PatternPath<T>>();
    trees.set(prefix, tree);
    tree.add(first?.kind === 'static' ? behind : pattern.segments, entry);
  }
  return { statics, trees: Array.from(trees, ([prefix, tree]) => ({ prefix, tree })) };
}

/** Whether a path of a weighted split takes a request that matches it. */
export function takesShare<T>(path: CompiledPath<T>, headers: HeaderList): boolean {
  const { sessions } = path;
  let { chance } = path;
  if (sessions !== null) {
    for (const { backend } of sessionTokensOf(headers, sessions)) {
      if (sessions.ended?.includes(backend) === true) chance = sessions.chanceAgain ?? chance;
      else if (backend === sessions.own) return true;
      else if (sessions.later.includes(backend)) return false;
    }
  }
  return chance === 1 || Math.random() < chance;
}

/** True if the path has no conditions. */
export function isPlain<T>(path: CompiledPath<T>): boolean {
  const { methods, headers, queries, ipFilter, chance } = path;
  if (path.callers !== null || path.sessions !== null) return false;
  return methods.length === 0 && headers === null && queries === null && ipFilter === null && chance === 1;
}

/** RFC 9110 5.6.2. */
function isToken(name: string): boolean {
  for (let i = 0; i < name.length; i++) {
    const c = name.charCodeAt(i);
    const letter = (c >= 0x41 && c <= 0x5a) || (c >= 0x61 && c <= 0x7a);
    if (!letter && !(c >= 0x30 && c <= 0x39) && !"!#$%&'*+-.^_`|~".includes(name[i] as string)) return false;
  }
  return name !== '';
}
