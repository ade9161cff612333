// Decides which parts of an HTTPServer are refused because of errors, and which can still be read. Implements the table in
// read-http-server.ts, its only caller.

import type { Finding, FieldPath } from '../validation/finding.ts';

export interface Refusals {
  /** The spec without invalid fields. */
  readonly readable: unknown;
  /** All paths are refused. */
  server: boolean;
  /** Indexes of rules whose paths are all refused. */
  readonly rules: Set<number>;
  /** `rule/path`. */
  readonly paths: Set<string>;
  /** Rules with a path whose condition is unknown. */
  readonly unclear: Set<number>;
  /** Rules without a valid host. */
  readonly unplaced: Set<number>;
  /** Rules after this index are refused. */
  closedAfter: number;
}

type Mapping = Record<string, unknown>;

const hostFields = ['host', 'hostRegexp', 'hosts'];
const pathFields = ['path', 'pathPrefix', 'pathRegexp'];
const wrong: unique symbol = Symbol('wrong');

export function refusals(errors: readonly Finding[], cleaned: unknown): Refusals {
  const readable = errors.length === 0 ? cleaned : structuredClone(cleaned);
  const refused: Refusals = {
    readable,
    server: false,
    rules: new Set(),
    paths: new Set(),
    unclear: new Set(),
    unplaced: new Set(),
    closedAfter: Infinity,
  };
  const server = mappingOf(readable);
  const wrongHosts = new Set<number>();
  for (const { path } of errors) {
    const [field, ...below] = path.slice(1); // without `spec`
    if (field !== 'rules') {
      refused.server = true;
      if (field !== undefined) delete server[field];
    } else if (below.length === 0) {
      refused.server = true;
      server['rules'] = [];
    } else if (refuseInRule(refused, server, below)) {
      wrongHosts.add(Number(below[0]));
    }
  }
  for (const rule of wrongHosts) settleHosts(refused, listOf(server['rules']), rule);
  return refused;
}

/** Returns whether a host of the rule is invalid. */
function refuseInRule(refused: Refusals, server: Mapping, [index, field, ...below]: FieldPath): boolean {
  const r = Number(index);
  const rules = listOf(server['rules']);
  if (field === undefined) {
    rules[r] = {};
    return true;
  }
  const rule = mappingOf(rules[r]);
  if (hostFields.includes(String(field))) {
    const hosts = listOf(rule['hosts']);
    if (field === 'hosts' && typeof below[0] === 'number') hosts[below[0]] = wrong;
    else if (field !== 'hosts' || !Array.isArray(rule[field])) delete rule[field];
    return true;
  }
  if (field !== 'paths') {
    delete rule[field];
    refused.rules.add(r);
  } else if (below.length === 0) {
    // Not a list, or too long, so the paths are unknown. Replace them with one path that matches all requests.
    rule['paths'] = [{}];
    refused.rules.add(r);
    refused.paths.add(`${r}/0`);
  } else {
    refusePath(refused, listOf(rule['paths']), r, below);
  }
  return false;
}

function refusePath(refused: Refusals, paths: unknown[], rule: number, [index, field]: FieldPath): void {
  const p = Number(index);
  refused.paths.add(`${rule}/${p}`);
  if (field === undefined) paths[p] = {}; // without conditions, so it takes every path of the rule
  const path = mappingOf(paths[p]);
  // If one of the path fields is invalid, the others are not enough to know what the path would match.
  const unclear = field === undefined || pathFields.includes(String(field));
  if (unclear) refused.unclear.add(rule);
  for (const name of unclear ? pathFields : [String(field)]) delete path[name];
}

function settleHosts(refused: Refusals, rules: unknown[], index: number): void {
  const rule = mappingOf(rules[index]);
  const hosts = listOf(rule['hosts']).filter((host) => host !== wrong);
  rule['hosts'] = hosts;
  refused.closedAfter = Math.min(refused.closedAfter, index);
  if (hosts.length === 0 && !isText(rule['host']) && !isText(rule['hostRegexp'])) refused.unplaced.add(index);
}

function isText(value: unknown): boolean {
  return typeof value === 'string' && value !== '';
}

function mappingOf(value: unknown): Mapping {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Mapping) : {};
}

function listOf(value: unknown): unknown[] {
  return Array.isArray(value) ? value : [];
}
