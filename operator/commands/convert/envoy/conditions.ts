// Envoy Gateway's matchers for requests, as conditions of a Rewriter. Authorization rules and rate limits share them.

import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { quoteRegexp } from '#proxy/common/primitives/text/regexp.ts';
import { hasVariable } from '../../input/repository/variables.ts';
import type { Field } from './field.ts';
import type { Scope } from './sections.ts';

const credentialName = /authorization|token|key|secret|passw|cookie/i;

export function headerVariable(name = ''): string {
  return `$http_${name.toLowerCase().replaceAll('-', '_')}`;
}

/** Refuses the value of a header that is probably a credential, so that it does not appear in the output. */
export function withholdCredential(name: string | undefined, value: Field): void {
  if (credentialName.test(name ?? '')) value.refuse('it may be a credential, which is not printed; use a Secret');
}

export function headerVariableOf(name: Field): string {
  if (!/^[a-z\d-]+$/i.test(name.text() ?? '')) name.refuse('only names of letters, digits and `-` can be tested');
  return headerVariable(name.text());
}

/** Returns a regular expression that matches exactly the strings in `values`. */
export function oneOf(field: Field, values = field.list() ?? []): string {
  // Escaping would keep Flux from filling the variable in, and a rule that denies would then never match.
  if (hasVariable(values)) field.refuse('it has a variable; substitute the variables first');
  return `^(?:${values.map(quoteRegexp).join('|')})$`;
}

export function addressCondition(field: Field, within: readonly unknown[], { losesAddresses }: Scope): Mapping {
  // Without that detection, the rule would test the load balancer's address, which is often inside the admitted network.
  if (losesAddresses) field.refuse('a ClientTrafficPolicy finds client addresses in a way that is not carried over');
  return { value: '$remote_addr', within };
}

export function pathCondition(match: Field): Mapping {
  const field = match.at('value');
  const path = field.text() ?? '/';
  if (hasVariable(path) || path.includes('%')) field.refuse('a path with variables or escapes cannot be tested');
  const matches = match.at('type').choice(
    {
      Exact: `^${quoteRegexp(path)}$`,
      PathPrefix: `^${quoteRegexp(path.replace(/\/$/, ''))}(?:/|$)`,
      RegularExpression: `^(?:${path})$`,
    },
    'PathPrefix',
  );
  // Envoy applies the expression to the path with its query, but `$uri` has no query.
  const isRegexp = match.at('type').value === 'RegularExpression';
  return inverted(match, { value: isRegexp ? '$uri$is_args$args' : '$uri', matches });
}

export function inverted(match: Field, condition: Mapping): Mapping {
  return match.at('invert').flag() ? { ...condition, not: true } : condition;
}

/** Whether a text has one of Envoy's command operators, such as `%REQ(host)%`. */
export function hasOperator(text = ''): boolean {
  return /%[A-Z_]{3,}[%(]/.test(text);
}
