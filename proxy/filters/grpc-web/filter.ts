// GRPCWeb: translates a gRPC-Web call to gRPC. Messages are the same in both. gRPC-Web has its trailers at the end of the
// body, and its text form is in base64. https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-WEB.md

import { transformRequest } from '#proxy/pipeline/bodies/transform.ts';
import type { ChunkTransform } from '#proxy/pipeline/bodies/transformed-body.ts';
import { defineFilter } from '#proxy/pipeline/filter.ts';
import { BodyRelay } from '#proxy/protocols/exchange/body-relay.ts';
import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { grpcEncoderSlot } from '#proxy/pipeline/grpc-encoder.ts';
import { grpcWebSchema } from './schema.ts';

const webType = /^application\/grpc-web(-text)?(\+[\w.-]+)?\s*(?:;|$)/i;
const grpcType = /^application\/grpc(\+[\w.-]+)?\s*(?:;|$)/i;
const statusFields = ['grpc-status', 'grpc-message', 'grpc-status-details-bin'];
const trailerFlag = 0x80;

export const grpcWeb = defineFilter({
  schema: grpcWebSchema,
  create: () => ({
    handle(ctx) {
      const { request } = ctx;
      const type = request?.method === 'POST' ? webType.exec(request.headers.get('content-type') ?? '') : null;
      if (request === null || type === null) return '';
      const [, text, codec = ''] = type;
      if (text !== undefined) transformRequest(request, base64Decoder());
      const isText = text !== undefined || /grpc-web-text/i.test(request.headers.joined('accept'));
      request.headers.set('Content-Type', `application/grpc${codec.toLowerCase()}`);
      request.headers.delete('x-grpc-web');
      // V8 would allocate an assigned arrow function in the old generation, where it keeps the request alive.
      ctx.set(grpcEncoderSlot, encodeResponse.bind(null, { isText, codec }));
      return '';
    },
  }),
});

/** Responses that are not gRPC, such as a server's error page, stay as they are. Clients derive a status from them. */
function encodeResponse(
  { isText, codec }: { isText: boolean; codec: string },
  headers: HeaderList,
  body: Body | null,
): Body | null {
  const type = grpcType.exec(headers.get('content-type') ?? '');
  if (type === null) return body;
  headers.set('Content-Type', `application/grpc-web${isText ? '-text' : ''}${type[1] ?? codec}`);
  for (const name of ['content-length', 'trailer']) headers.delete(name);
  if (!headers.has('grpc-status')) {
    headers.set('grpc-status', '13');
    headers.set('grpc-message', 'gateway: the server sent no status');
  }
  if (body === null) {
    if (headers.has('access-control-allow-origin'))
      headers.append('Access-Control-Expose-Headers', statusFields.join(', '));
    return null;
  }
  // A client must get one status, so with a body it is only at the end.
  const status = HeaderList.of(
    ...statusFields.flatMap((name) => headers.getAll(name).map((value) => [name, value] as const)),
  );
  for (const name of statusFields) headers.delete(name);
  return new WebBody(body, status, isText);
}

class WebBody extends BodyRelay {
  private readonly status: HeaderList;
  private readonly isText: boolean;

  /** `status` is sent if the trailers have none. */
  constructor(source: Body, status: HeaderList, isText: boolean) {
    super(source);
    this.status = status;
    this.isText = isText;
  }

  override get length(): number {
    return -1;
  }

  /** Each chunk has its own padding, so that no message of a stream waits for the next. */
  override chunk(data: Buffer): void {
    super.chunk(this.isText ? Buffer.from(data.toString('base64'), 'latin1') : data);
  }

  override end(trailers: HeaderList | null): void {
    const { names, values } = trailers?.has('grpc-status') === true ? trailers : this.status;
    const fields = Buffer.from(names.map((name, at) => `${name.toLowerCase()}:${values[at]}\r\n`).join(''), 'latin1');
    const prefix = Buffer.of(trailerFlag, 0, 0, 0, 0);
    prefix.writeUInt32BE(fields.length, 1);
    this.chunk(Buffer.concat([prefix, fields]));
    super.end(null);
  }
}

/** Padding can be anywhere, because a client encodes each piece by itself. */
function base64Decoder(): ChunkTransform {
  let rest = '';
  return {
    chunk(data) {
      const text = rest + data.toString('latin1').replace(/[\r\n]/g, '');
      const whole = text.length - (text.length % 4);
      rest = text.slice(whole);
      return decode(text.slice(0, whole));
    },
    end: () => decode(rest),
  };
}

/** Throws for invalid text, of which Buffer.from() would skip parts. */
function decode(text: string): Buffer {
  return Buffer.from(
    text
      .split(/(?<==)(?!=)/)
      .map(atob)
      .join(''),
    'latin1',
  );
}
