// In nginx a server snippet applies to all Ingresses of its host. Here the others only inherit what it refuses, so it can
// neither answer nor divert their requests.

import { isBuiltIn, variablesIn } from '#proxy/filters/schemas.ts';
import { blockDirectives, harmless, syntaxes, noOpDirectives } from './directives.ts';
import { allDirectives, type Directive } from './parser.ts';

/** Reduces a snippet to what may refuse a request. Empty if the snippet refuses nothing. */
export function refusalsOf(directives: readonly Directive[]): Directive[] {
  const guarded = withLoginsRefused(directives, false);
  return allDirectives(guarded).some(mayRefuse) ? reduced(guarded) : [];
}

/** Conditions on these variables depend on the requested resource, not on the client. */
const aboutResource =
  /^((request_)?uri|(http_)?host|scheme|https|server_port|request_method|http_(user_agent|x_forwarded_proto|accept\w*))$/;

/** A redirect that depends on the client may lead to a login. Other Ingresses respond with 403 instead. */
function withLoginsRefused(directives: readonly Directive[], isAboutClient: boolean): Directive[] {
  return directives.map((one) => {
    const { name, args, block } = one;
    const redirects = name === 'rewrite' && /^(https?:|\$scheme)| (redirect|permanent)$/.test(args.slice(1).join(' '));
    if (isAboutClient && (redirects || (name === 'return' && !mayRefuse(one))))
      return { ...one, name: 'return', args: ['403'] };
    const asks = name === 'if' && variablesIn(args.join(' ')).some((variable) => !aboutResource.test(variable));
    return { ...one, block: block && withLoginsRefused(block, asks) };
  });
}

export function isInheritable(directive: Directive): boolean {
  const { name, args } = directive;
  if (name === 'set') return !isBuiltIn(args[0]?.slice(1).toLowerCase() ?? '');
  return mayRefuse(directive) || blockDirectives.has(name) || /^(allow|break)$|real_ip/.test(name);
}

function reduced(directives: readonly Directive[]): Directive[] {
  return directives
    .filter(isInheritable)
    // A location that responds by itself must not become a way around a location that refuses.
    .filter((one) => one.name !== 'location' || allDirectives([one]).some(mayRefuse))
    .map((one) => ({ ...one, block: one.block && reduced(one.block) }));
}

function mayRefuse({ name, args: [first = ''] }: Directive): boolean {
  if (name === 'return') return !/^([23]\d\d$|https?:|\$scheme)/.test(first);
  if (name === 'auth_request' || name === 'auth_basic') return first !== 'off';
  if (name === 'deny' || name === 'internal' || name === 'more_clear_input_headers') return true;
  return !syntaxes.has(name) && !harmless.has(name) && !noOpDirectives.has(name);
}
