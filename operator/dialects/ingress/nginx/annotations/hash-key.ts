// Reads `upstream-hash-by`. A step computes the key from nginx's variables, after logins and before the request's headers
// are changed for the backend. If that key is empty, the pool looks for its parts in the outgoing request, which also has
// the headers of `proxy_set_header`.

import type { Keys } from './keys.ts';
import { originOf } from './origins.ts';
import type { Balancing, Route } from './route.ts';
import { unknownVariableIn } from './variables.ts';

const key = 'upstream-hash-by';
const maxVariables = 8;
/** These are empty until a backend has responded. */
const ofResponse = /^(?:status$|upstream_(?:status$|cache_|http_|cookie_)|sent_http_)/i;

/** Returns whether the route hashes. */
export function readHashKey(keys: Keys, route: Route): boolean {
  const text = keys.text(key);
  if (text === undefined) return false;
  const names = [...text.matchAll(/\$\{(\w{1,256})\}|\$(\w{1,256})/g)].map(([, braced, bare]) => braced ?? bare ?? '');
  const problem = problemOf(keys, names);
  if (problem !== null) {
    keys.setVerdict(key, 'unsupported', `${problem}, so the Pods are not chosen by hash; correct the key`);
    return false;
  }
  if (names.some((name) => /^\d+$/.test(name)) && !mayHaveGroups(keys))
    keys.setVerdict(
      key,
      'invalid',
      'uses a group, which is empty unless the path is a regular expression; set `use-regex: "true"`',
    );
  const isCanary = keys.flag('canary') === true;
  // A hyphen keeps the variable apart from those of snippets.
  const hashVariable = isCanary ? 'canary-hash-key' : 'hash-key';
  // A text without variables sends all requests to one Pod.
  const value = names.map((name) => `\${${asSent(name.toLowerCase())}}`).join('\n') || 'constant';
  route.hashActions.push({
    set: { name: hashVariable, value },
    origin: originOf(key, isCanary ? 'canary' : undefined),
  });
  route.pool.loadBalance = { policy: 'consistentHash', hashVariable, hashKey: names.flatMap(partOf) };
  return true;
}

function problemOf(keys: Keys, names: readonly string[]): string | null {
  if (names.length > maxVariables) return `the key has more than ${maxVariables} variables`;
  const unknown = unknownVariableIn(keys, names.map((name) => `\${${name}}`).join());
  if (unknown !== undefined) return `there is no variable \`$${unknown.slice(0, 80)}\``;
  const late = names.find((name) => ofResponse.test(name));
  return late === undefined ? null : `\`$${late.slice(0, 80)}\` has no value before the response`;
}

function mayHaveGroups(keys: Keys): boolean {
  return ['use-regex', 'rewrite-target', 'configuration-snippet', 'server-snippet', 'canary'].some((one) =>
    keys.has(one),
  );
}

/** The gateway replaces forwarding headers, and a filter of the class may change the target, before nginx's steps run. */
function asSent(name: string): string {
  if (name === 'request_uri') return 'easegress_sent_target';
  if (name === 'proxy_add_x_forwarded_for') return 'easegress_sent_x_forwarded_for';
  return name.replace(/^http_(?=forwarded$|x_real_ip$|x_request_id$|x_forwarded_)/, 'easegress_sent_');
}

type HashPart = NonNullable<Balancing['hashKey']>[number];

const hashSources: readonly (readonly [variable: RegExp, source: HashPart['source']])[] = [
  [
    /^(?:(?:binary_)?remote_addr|proxy_protocol_addr|the_real_ip|(?:proxy_add|http)_x_forwarded_for)$/i,
    'clientAddress',
  ],
  [/^(?:host|(?:best_)?http_host|server_name)$/i, 'host'],
  [/^(?:document_)?uri$/i, 'path'],
  [/^request_uri$/i, 'uri'],
  [/^http_(\w+)$/i, 'header'],
  [/^cookie_(\w+)$/i, 'cookie'],
  [/^arg_(\w+)$/i, 'query'],
];

function partOf(variable: string): HashPart[] {
  const [pattern, source] = hashSources.find(([one]) => one.test(variable)) ?? [];
  const name = pattern?.exec(variable)?.[1];
  if (source === undefined) return [];
  if (name === undefined) return [{ source }];
  return [{ source, name: source === 'header' ? name.toLowerCase().replaceAll('_', '-') : name }];
}
