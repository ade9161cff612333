// `proxy_pass` and `set $proxy_upstream_name`. The server must be known when the snippet is read, so a request can never
// choose it. The compiler decides whether the Ingress may use it.

import { quoteRegexp } from '#proxy/common/primitives/text/regexp.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { literal } from '#proxy/filters/schemas.ts';
import { redirectReplacement } from '../annotations/groups/headers.ts';
import { globalSource } from '../annotations/keys.ts';
import type { Step } from '../annotations/origins.ts';
import { requestHeader } from '../annotations/route.ts';
import type { Block } from './block.ts';
import { assign, type Backend, holds, type Location, mainId, refusal, type Upstream } from './model.ts';
import { allDirectives, type Directive, snippetLimits } from './parser.ts';
import { upstreamOf } from './upstream.ts';

export class Backends {
  readonly all: Backend[] = [];
  private readonly ofPath: Upstream;

  constructor({ pool, proxy, beforeProxy }: Upstream) {
    this.ofPath = { pool, proxy, beforeProxy };
  }

  /** For a block that uses the balancer of ingress-nginx. */
  balanced(location: Block): Step[] {
    return assignments(location, '$proxy_upstream_name').flatMap((directive) => {
      const [, upstream = ''] = directive.args;
      if (!/^[a-z\d-]{5,200}$/.test(upstream)) {
        return location.reader.unsupported(directive, 'needs a fixed backend; write `namespace-service-port`');
      }
      const when = [{ value: '$proxy_upstream_name', equals: upstream }];
      return [{ when, do: [assign('backend', this.nameOf(location, directive, { upstream }))] }];
    });
  }

  passed(location: Block, directive: Directive, { modifier, path }: Pick<Location, 'modifier' | 'path'>): Step[] {
    const { reader } = location;
    const [written = ''] = directive.args;
    const url = written.replaceAll(/\$\{?(\w+)\}?/g, (all, name: string) => constantOf(location, `$${name}`) ?? all);
    if (url === 'http://upstream_balancer') {
      const unset = refusal(503, 'the location does not set `$proxy_upstream_name`');
      return [...this.balanced(location), { when: [holds('backend', '')], do: [unset] }];
    }
    const [, scheme, host, port = '', uri = ''] =
      /^(https?):\/\/([a-z\d.-]{1,253})(:\d{1,5})?((?:\/|\$(?:request_)?uri\b).*)?$/i.exec(url) ?? [];
    if (scheme === undefined || host === undefined) {
      return reader.unsupported(directive, 'needs a URL with a fixed host; write one such as `http://service:8080`');
    }
    const target = {
      scheme: /s/i.test(scheme) ? ('https' as const) : ('http' as const),
      host: host.toLowerCase(),
      port: Number(port.slice(1)) || (/s/i.test(scheme) ? 443 : 80),
    };
    const authority = host + (port === (target.scheme === 'https' ? ':443' : ':80') ? '' : port);
    const actions = [
      assign('backend', this.nameOf(location, directive, target)),
      { set: { name: 'proxy_host', value: authority } },
    ];
    const isOfServer = location.id.startsWith('server');
    if (isOfServer) actions.push(requestHeader('Host', authority));
    if (written.includes('$'))
      return [{ do: uri !== '' && reader.knows(directive, uri) ? [...actions, { target: uri }] : actions }];
    if (isOfServer && (location.setting('proxy_redirect')?.args[0] ?? 'default') === 'default') {
      actions.push(
        redirectReplacement(uri === '' ? `${url}/` : url, `$scheme://$http_host${uri === '' ? '/' : literal(path)}`),
      );
    }
    if (uri === '') return [{ do: actions }];
    if (modifier === '~') return reader.invalid(directive, 'cannot have a path in this block; use `rewrite`');
    if (/[?%]/.test(uri)) return reader.unsupported(directive, 'cannot have a query or escapes; use `rewrite`');
    // After `rewrite … break`, nginx sends the new path as it is.
    const breaks = allDirectives(location.directives).some(({ name, args }) => name === 'break' || args[2] === 'break');
    const when = [...(breaks ? [holds('moved', '')] : []), { value: '$uri', matches: `(?s)^${quoteRegexp(path)}(.*)` }];
    return [{ do: actions }, { when, do: [{ path: `${uri}$1` }] }];
  }

  private nameOf(block: Block, directive: Directive, target: Backend['target']): string {
    const settings = { target, ...(block.id === mainId && 'upstream' in target ? this.ofPath : upstreamOf(block)) };
    const known = this.all.find((backend) => sameValue(backend, { ...backend, ...settings }));
    if (known !== undefined) return known.name;
    const name = `pass-${this.all.length}` as const;
    if (this.all.length < snippetLimits.backends) {
      this.all.push({ name, key: directive.source.replace(globalSource, ''), line: directive.line, ...settings });
    } else block.reader.unsupported(directive, `exceeds ${snippetLimits.backends} backends; use paths of the Ingress`);
    return name;
  }
}

export function assignments(block: Block, variable: string): Directive[] {
  return allDirectives(block.own('set', 'if')).filter(
    ({ name, args }) => name === 'set' && args[0]?.toLowerCase() === variable.toLowerCase(),
  );
}

/** Users put the host into a variable to make nginx re-resolve it. */
function constantOf(block: Block, variable: string): string | undefined {
  const [only, ...others] = assignments(block, variable);
  if (only === undefined) return block.parent === null ? undefined : constantOf(block.parent, variable);
  const isConstant = others.length === 0 && block.directives.includes(only) && only.args[1]?.includes('$') === false;
  return isConstant ? only.args[1] : undefined;
}
