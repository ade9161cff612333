// Records the status of a gRPC call for the access log and spans. It is in the trailers, or in the head of a response
// without a body.

import { BodyRelay, noBody } from '#proxy/protocols/exchange/body-relay.ts';
import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';

export class GrpcStatus extends BodyRelay {
  /** Undefined while the response has no valid status. */
  code: number | undefined;

  constructor(headers: HeaderList, body: Body | null) {
    super(body ?? noBody);
    this.code = codeIn(headers);
  }

  override end(trailers: HeaderList | null): void {
    if (!this.over && trailers !== null) this.code = codeIn(trailers) ?? this.code;
    super.end(trailers);
  }
}

function codeIn(fields: HeaderList): number | undefined {
  const text = fields.get('grpc-status') ?? '';
  return /^\d{1,9}$/.test(text) ? Number(text) : undefined;
}
