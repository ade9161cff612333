// Directives that adjust the authentication which annotations have set up, and the snippet for the request to its server.

import type { FilterFields, Step } from '../annotations/origins.ts';
import type { Route } from '../annotations/route.ts';
import { parseTime } from '../annotations/values.ts';
import type { Block } from './block.ts';
import { proxyHeaders } from './headers.ts';
import { assign, guarded, holds, state } from './model.ts';
import { allDirectives } from './parser.ts';
import { denials } from './restrictions.ts';
import { assignment, scriptOf } from './script.ts';

export function externalAuth(route: Route): FilterFields<'ForwardAuth'> | undefined {
  return route.authentication.find((filter) => filter.kind === 'ForwardAuth');
}

export function adjustAuthentication(main: Block, route: Route): void {
  const { reader } = main;
  for (const { name, args } of main.own('auth_request', 'auth_basic')) {
    const filter = name === 'auth_request' ? 'external-auth' : 'basic-auth';
    if (args[0] === 'off') route.authentication = route.authentication.filter((one) => one.name !== filter);
  }
  if (main.is('satisfy', 'any') && !reader.keys.has('satisfy')) route.satisfyAny = true;
  for (const { set } of main.nearest('auth_request_set').flatMap((directive) => assignment(reader, directive))) {
    if (set !== undefined) addEntry(externalAuth(route), 'variables', set);
  }
}

const understood = /^(if|set|return|allow|deny|access_log|proxy_(set_header|method|(read|connect)_timeout))$/;

/** Returns the steps that precede the request to the server. */
export function readAuthSnippet(block: Block, filter: FilterFields<'ForwardAuth'>): Step[] {
  const { reader } = block;
  for (const directive of allDirectives(block.directives)) {
    if (/^proxy_(cache|no_cache)/.test(directive.name))
      reader.skipped(directive, 'use the annotation `auth-cache-key`');
    else if (!understood.test(directive.name))
      reader.unsupported(directive, 'cannot be used here; use the `auth-` annotations');
    // In nginx these describe the request to the server. Reading them from the client's request could admit it.
    else if (/\$\{?(document_)?uri\b/i.test(directive.args.join(' ')) || directive.args[0] === '$args') {
      reader.unsupported(directive, "refers to nginx's internal request; use `$request_uri`");
    }
  }
  for (const { requestHeader } of proxyHeaders(reader, block.own('proxy_set_header'))) {
    if (requestHeader !== undefined) addEntry(filter, 'headers', requestHeader);
  }
  const method = block.setting('proxy_method');
  if (method !== undefined && reader.knows(method, method.args.join(''))) filter['method'] = method.args[0];
  const timeout = reader.value(block.setting('proxy_read_timeout'), parseTime, 'a time such as `60s`');
  if (timeout !== undefined) filter['timeout'] = `${timeout}ms`;
  const script = scriptOf(block).map((step) => ({
    ...step,
    do: step.do.map((action) => {
      const status = action.respond?.status;
      if (status === undefined || status === 401 || status === 403) return action;
      return status < 300
        ? assign('skip-auth', '1')
        : { respond: { status: 500, reason: `\`auth-snippet\` returns ${status}` } };
    }),
  }));
  if (script.length > 0) allowSkipping(filter);
  return guarded([holds('skip-auth', '')], [...script, ...denials(reader, block.own('allow', 'deny'))]);
}

export function allowSkipping(filter: FilterFields<'ForwardAuth'>): void {
  const before = typeof filter['skipIf'] === 'string' ? filter['skipIf'] : '';
  if (!before.includes(state('skip-auth'))) filter['skipIf'] = before + state('skip-auth');
}

function addEntry(
  filter: FilterFields<'ForwardAuth'> | undefined,
  field: 'headers' | 'variables',
  { name, value }: { name: string; value: string },
): void {
  if (filter === undefined) return;
  const others = Object.entries(filter[field] ?? {}).filter(([other]) => other.toLowerCase() !== name.toLowerCase());
  Object.assign(filter, { [field]: Object.fromEntries([...others, [name, value]]) });
}
