// Computes the key of a hashing policy where the outgoing request does not have it. A rewrite may remove the very part of
// a URL that tells keys apart, which would send all requests to one server.

import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { defaultNamespace } from '#proxy/pipeline/context.ts';
import type { RequestContext } from '#proxy/pipeline/filter.ts';
import { variablesSlot } from '#proxy/toolkit/variables/variables.ts';
import { keyOf } from '#proxy/upstream/balancing/hashing.ts';
import type { RelayedClient } from '#proxy/upstream/upstream.ts';

export function withHashKey(
  client: RelayedClient,
  ctx: RequestContext,
  selection: UpstreamContent['selection'],
): RelayedClient {
  if (selection === undefined) return client;
  const { variable, asSent, key } = selection;
  const value = variable === undefined ? '' : (ctx.get(variablesSlot)?.get(variable)?.trimStart() ?? '');
  if (value !== '') return { ...client, hashKey: value };
  // A request that a filter has built in another namespace has a URL of its own.
  const request = asSent === true && ctx.namespace === defaultNamespace ? ctx.request : null;
  if (request === null) return client;
  const sent = { authority: ctx.sentAuthority, target: ctx.settledTarget ?? ctx.sentTarget, headers: request.headers };
  return { ...client, hashKey: keyOf(key, sent, client) };
}
