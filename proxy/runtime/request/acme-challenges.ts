// The exceptions for ACME's HTTP-01 challenges. The gateway answers a pending token of the operator's ACME client itself,
// even under overload. Other challenges may go to a solver, which is an Ingress such as that of cert-manager, and are not
// redirected to HTTPS.

import { acmePrefix } from '#proxy/common/contract/units/challenge-unit.ts';
import { isAmbiguous } from '#proxy/common/primitives/paths/path-readings.ts';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import type { PipelineResponse } from '#proxy/pipeline/filter.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { hostOf } from '#proxy/router/hosts/host.ts';
import type { RouteMatch } from '#proxy/router/route-match.ts';
import type { ListenerRuntime } from './listener-runtime.ts';
import { emptyResponse } from './own-response.ts';

/** RFC 8555 8.3. Only Ingresses answer challenges. `path` may be raw or decoded, with or without a query. */
export function isAcmeChallenge(path: string): boolean {
  return path.startsWith(acmePrefix);
}

/** Only a plain target gets the exceptions for challenges. Others may resolve elsewhere, as through `..`. */
export function isPlainChallenge(target: string): boolean {
  return isAcmeChallenge(target) && !isAmbiguous(rawPathOf(target));
}

/** Null unless the request asks for a pending token of the operator's ACME client. */
export function challengeResponse(
  listener: ListenerRuntime,
  { authority, target }: RequestHead,
): PipelineResponse | null {
  const proof = isPlainChallenge(target) ? (listener.challengeOf?.(hostOf(authority) ?? '', target) ?? null) : null;
  if (proof === null) return null;
  return {
    ...emptyResponse(200, HeaderList.of(['Content-Type', 'text/plain'])),
    body: new BufferBody(Buffer.from(proof)),
  };
}

/** Whether the router has led a challenge to an HTTPServer, whose rules no encoding of such a path may reach. */
export function isReservedPath<Pipeline>({ text, owner }: RouteMatch<Pipeline>): boolean {
  return isAcmeChallenge(text) && owner !== null && owner.content.semantics !== 'longest';
}
