// The settings of a block as steps. Which block applies is only known after the scripts have run, so steps are guarded
// by the id of their block, unless all blocks have the same settings.

import type { Condition } from '#proxy/filters/schemas.ts';
import type { Action, Step } from '../annotations/origins.ts';
import { requestHeader, type Route } from '../annotations/route.ts';
import { parseSize } from '../annotations/values.ts';
import { allowSkipping, externalAuth } from './authentication.ts';
import type { Block } from './block.ts';
import { inputSteps, proxyHeaders } from './headers.ts';
import { assign, guarded, holds, type Location, mainId, refusal, state } from './model.ts';
import { assignments, type Backends } from './proxy-pass.ts';
import { denials } from './restrictions.ts';
import { failingDifference } from '../annotations/keys.ts';

/** A location, or an `if` in it that has settings. */
export interface Scope extends Pick<Location, 'modifier' | 'path'> {
  readonly block: Block;
  readonly location: Block;
}

export function byBlock<T extends { readonly block: Block }>(
  scopes: readonly T[],
  stepsOf: (scope: T) => Step[],
): Step[] {
  const all = scopes.map((scope) => ({
    id: scope.block.id,
    steps: stepsOf(scope).filter((step) => step.do.length > 0),
  }));
  const groups = [...Map.groupBy(all, ({ steps }) => JSON.stringify(steps)).values()];
  return groups.flatMap((group) => {
    const ids = group.map(({ id }) => id).join('|');
    const guard: Condition =
      group.length === 1 ? holds('block', ids) : { value: state('block'), matches: `^(?:${ids})$` };
    return guarded(groups.length === 1 ? [] : [guard], group[0]?.steps ?? []);
  });
}

/** Only these blocks have the settings of the annotations. */
export function isOfPath({ id }: Block): boolean {
  return id.startsWith(mainId);
}

export function accessSteps({ block, location }: Scope, route: Route): Step[] {
  const { reader } = block;
  const steps = inputSteps(block);
  if (location.id === mainId) return steps;
  if (!isOfPath(block)) return [...steps, ...denials(reader, block.nearest('allow', 'deny'))];
  const filter = externalAuth(route);
  if (filter !== undefined && location.own('auth_request').length > 0) {
    allowSkipping(filter);
    // With `satisfy any`, a skipped check would count as passed.
    if (!route.satisfyAny) steps.push({ do: [assign('skip-auth', '1')] });
  }
  const [lifting] = location.own('allow', 'auth_basic', 'satisfy');
  if (lifting !== undefined && route.addressRules.length + route.authentication.length > 0) {
    reader.differs(
      lifting,
      failingDifference('does not lift the restrictions of the path', 'use an Ingress of its own for this location'),
    );
  }
  const [stricter] = location.own('satisfy');
  if (stricter !== undefined && route.satisfyAny && !location.is('satisfy', 'any')) {
    reader.unsupported(stricter, 'cannot differ from that of the path; use an Ingress of its own for this location');
  }
  return [...steps, ...denials(reader, block.nearest('allow', 'deny'))];
}

/** Bytes; 0 for no limit. ingress-nginx sets a limit for each path, so paths do not inherit the server's limit. */
export function bodyLimit(block: Block, ofPath: number): number {
  const own = block.reader.value(block.own('client_max_body_size').at(-1), parseSize, 'a size such as `8m`');
  return own ?? (block.id === mainId ? ofPath : block.parent === null ? 1024 * 1024 : bodyLimit(block.parent, ofPath));
}

export function requestSteps(scope: Scope, backends: Backends): Step[] {
  const { block, location } = scope;
  const { reader } = block;
  const pass = block.own('proxy_pass').at(-1) ?? location.own('proxy_pass').at(-1);
  const isMain = location.id === mainId;
  // nginx would look for a file.
  if (pass === undefined && !isMain) return [{ do: [refusal(404, 'the location of a snippet has no `proxy_pass`')] }];
  const isBalanced = pass === undefined || (isMain && pass.args[0] === 'http://upstream_balancer');
  const choice = isBalanced ? backends.balanced(location) : backends.passed(location, pass, scope);
  const isGrpc = isBalanced && /^grpc/i.test(reader.keys.text('backend-protocol') ?? '');
  // Backends can also speak gRPC because of their Service, so `grpc_set_header` always applies.
  const names = isGrpc ? ['grpc_set_header'] : ['proxy_set_header', 'grpc_set_header'];
  const actions = [
    ...(isMain ? templateHeaders(location) : []),
    ...proxyHeaders(reader, isMain ? location.own(...names) : location.nearest(...names)),
  ];
  const method = reader.value(
    block.setting('proxy_method'),
    (text) => (/^[A-Z]+$/.test(text) ? text : null),
    'a method such as `GET`',
  );
  return [...choice, { do: method === undefined ? actions : [...actions, { method }] }];
}

/** ingress-nginx fills these headers from variables that snippets may change. */
const headersByVariable = {
  $best_http_host: ['Host', 'X-Forwarded-Host'],
  $pass_access_scheme: ['X-Forwarded-Proto', 'X-Forwarded-Scheme', 'X-Scheme'],
  $pass_port: ['X-Forwarded-Port'],
};

function templateHeaders(main: Block): Action[] {
  return Object.entries(headersByVariable)
    .filter(([variable]) => assignments(main, variable).length > 0)
    .flatMap(([variable, names]) => names.map((name) => requestHeader(name, variable)))
    .filter((action) => action.requestHeader?.name !== 'Host' || !main.reader.keys.has('upstream-vhost'));
}
