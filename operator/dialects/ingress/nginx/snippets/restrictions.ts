// Directives that refuse requests by address or method, and those that decide what the client's address is.

import type { Condition } from '#proxy/filters/schemas.ts';
import { addressSteps, allAddresses } from '../annotations/access.ts';
import type { Step } from '../annotations/origins.ts';
import type { Route } from '../annotations/route.ts';
import { isHeaderName, isNetwork } from '../annotations/values.ts';
import type { Block } from './block.ts';
import { assign, guarded, holds, refusal, state, reroutedFrom } from './model.ts';
import type { Directive } from './parser.ts';
import type { Reader } from './reader.ts';

export function addressRules(reader: Reader, directives: readonly Directive[]): Route['addressRules'] {
  const rules: Route['addressRules'] = [];
  for (const directive of directives) {
    const allow = directive.name === 'allow';
    const origin = reader.keys.origin(directive.source);
    if (directive.args[0] === 'all') return [...rules, { allow, networks: allAddresses, origin }];
    const networks = networksOf(reader, directive);
    const last = rules.at(-1);
    if (last?.allow === allow) last.networks.push(...networks);
    else rules.push({ allow, networks, origin });
  }
  return rules;
}

function networksOf(reader: Reader, directive: Directive): string[] {
  return reader.value(directive, (text) => (isNetwork(text) ? [text] : null), 'an address or a network') ?? [];
}

export function denials(reader: Reader, directives: readonly Directive[]): Step[] {
  return addressSteps(addressRules(reader, directives), false, refusal(403, '`deny` in a snippet'));
}

/** `internal` and `limit_except`, which apply before the script of a location. */
export function entrySteps(block: Block): Step[] {
  const { reader } = block;
  const steps = block.blocks('limit_except').flatMap(([directive, inner]) => {
    const methods = directive.args.map((method) => method.toUpperCase());
    if (methods.some((method) => !/^[A-Z]+$/.test(method)))
      return reader.invalid(directive, 'needs methods such as `GET`');
    if (methods.includes('GET')) methods.push('HEAD');
    const others = methods.map((equals): Condition => ({ value: '$request_method', equals, not: true }));
    return guarded(others, denials(reader, inner.own('allow', 'deny')));
  });
  const internal = block.setting('internal');
  if (internal === undefined) return steps;
  const when = [
    holds('moved', ''),
    { ...reroutedFrom('same'), not: true },
    { value: '$easegress_redirected', equals: '' },
  ];
  return [
    { when, do: [refusal(404, '`internal` in a snippet')], origin: reader.keys.origin(internal.source) },
    ...steps,
  ];
}

const maxHops = 4;

/** Changes `$remote_addr`, which address rules and headers use. */
export function realIpSteps(block: Block): Step[] {
  const { reader } = block;
  const directive = block.setting('real_ip_header') ?? block.setting('set_real_ip_from');
  if (directive === undefined) return [];
  const [header = 'proxy_protocol'] = block.setting('real_ip_header')?.args ?? [];
  const within = block.nearest('set_real_ip_from').flatMap((one) => networksOf(reader, one));
  if (!isHeaderName(header)) return reader.invalid(directive, 'needs the name of a header');
  if (header === 'proxy_protocol' || header.toLowerCase() === 'x-forwarded-for') {
    const setting = header === 'proxy_protocol' ? 'proxyProtocolFrom' : 'realIpFrom';
    reader.differs(directive, `leaves the client address to the gateway; list your load balancers in \`${setting}\``);
    // A snippet may trust fewer peers than the gateway does.
    const stranger: Condition = { value: '$realip_remote_addr', within, not: true };
    return within.length === 0
      ? []
      : [{ when: [stranger], do: [{ set: { name: 'remote_addr', value: '$realip_remote_addr' } }] }];
  }
  const trust = within.length > 0 ? '' : ', and only behind a peer in `realIpFrom` that also sends `X-Forwarded-For`';
  reader.differs(directive, `applies to address rules and headers, but not to limits and logs${trust}`);
  const isTrusted: Condition =
    within.length > 0
      ? { value: '$realip_remote_addr', within }
      : { value: '$remote_addr', equals: '$realip_remote_addr', not: true };
  const hop: Step = {
    when: [
      { value: state('hops'), matches: '^(.*?)[ ,]*([^ ,]+)$' },
      { value: '$2', within: allAddresses },
    ],
    do: [{ set: { name: 'remote_addr', value: '$2' } }, assign('hops', '$1')],
  };
  const length = within.length > 0 && block.is('real_ip_recursive', 'on') ? maxHops : 0;
  const further = guarded(
    [{ value: '$remote_addr', within }],
    Array.from({ length }, () => hop),
  );
  return [{ when: [isTrusted], do: [assign('hops', `\${http_${header}}`)] }, hop, ...further];
}
