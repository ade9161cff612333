// The response to a request that is refused for lack of CPU. Its heads are shared, because it must cost next to nothing.

import type { RequestHead, ResponseHead } from './exchange.ts';
import { grpcAnswer, isGrpc } from './grpc.ts';
import { HeaderList } from './headers.ts';

const refusal: ResponseHead = { status: 503, reason: '', headers: HeaderList.of(['Retry-After', '1']) };
const grpcRefusal = grpcAnswer('Overloaded', refusal.status, refusal.headers);

/** The result is shared and must not be changed. `version` is the request's HTTP version. */
export function overloadedHead(
  { method, headers }: Pick<RequestHead, 'method' | 'headers'>,
  version: string,
): ResponseHead {
  return method === 'POST' && (version === '2' || version === '3') && isGrpc(headers) ? grpcRefusal : refusal;
}
