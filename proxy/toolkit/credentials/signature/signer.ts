// Signs requests: sets the date and body hash headers and Authorization. The signature is computed again for each
// attempt, because only then are the host, the path and the headers known that the server will see.

import type { RequestHead } from '#proxy/protocols/exchange/exchange.ts';
import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import { sha256Hex } from '#proxy/common/primitives/crypto/digest.ts';
import { type Signed, signatureOf, signingKey, unsignedBody } from './signature.ts';
import type { SignerLiteral } from './signer-schema.ts';

export interface SignerOptions {
  readonly accessKeyId: string;
  readonly accessKeySecret: string;
  readonly literal: SignerLiteral;
  readonly scopes: readonly string[];
  readonly excludeBody: boolean;
  readonly ignoredHeaders: readonly string[];
  readonly plainPath: boolean;
}

interface Covered extends Pick<Signed, 'time' | 'bodyHash'> {
  /** Lower-case names of the headers other than Host. */
  readonly names: readonly string[];
}

export class Signer {
  readonly readsBody: boolean;
  private readonly options: SignerOptions;
  private readonly ignored: ReadonlySet<string>;
  /** The signing key changes every day. */
  private scope = '';
  private key: Buffer = Buffer.alloc(0);

  constructor(options: SignerOptions) {
    this.options = options;
    this.readsBody = !options.excludeBody;
    this.ignored = new Set([...neverSigned, ...options.ignoredHeaders.map((name) => name.toLowerCase())]);
  }

  /** `body` is ignored unless `readsBody` is set. */
  sign(request: PipelineRequest, body: Buffer, now: Date): void {
    const { literal } = this.options;
    const { headers } = request;
    const time = now.toISOString().replace(/[:-]|\.\d+/g, '');
    const bodyHash = this.readsBody ? sha256Hex(body) : unsignedBody;
    headers.set(literal.date, time);
    headers.set(literal.contentSha256, bodyHash);
    const names = [...new Set(headers.names.map((name) => name.toLowerCase()))].filter(
      (name) => !this.ignored.has(name) && !name.startsWith('x-forwarded-'),
    );
    const authorization = this.authorization(request, { time, bodyHash, names });
    headers.set('Authorization', authorization);
    // V8 would allocate an assigned arrow function in the old generation, where it keeps the request alive.
    request.finalize = this.signerOfAttempts(authorization, { time, bodyHash, names });
  }

  private signerOfAttempts(authorization: string, { time, bodyHash, names }: Covered): PipelineRequest['finalize'] {
    return (sent, { host, ownHost, pathPrefix }) => {
      // A later filter has replaced or removed the signature.
      if (sent.headers.get('authorization') !== authorization) return sent;
      const seen = { ...sent, authority: (host ?? sent.authority) || ownHost, target: pathPrefix + sent.target };
      const final = sent.headers.clone();
      const left = names.filter((name) => final.has(name));
      final.set('Authorization', this.authorization(seen, { time, bodyHash, names: left }));
      return { ...sent, headers: final };
    };
  }

  private authorization(request: RequestHead, { time, bodyHash, names }: Covered): string {
    const { accessKeyId, literal, plainPath } = this.options;
    const signed: Signed = {
      algorithm: literal.algorithmValue,
      time,
      scope: this.scopeOf(time.slice(0, 8)),
      headers: [...names, 'host'].toSorted(),
      bodyHash,
      plainPath,
    };
    const signature = signatureOf(request, signed, this.key);
    return `${signed.algorithm} Credential=${accessKeyId}/${signed.scope}, SignedHeaders=${signed.headers.join(';')}, Signature=${signature}`;
  }

  private scopeOf(day: string): string {
    if (this.scope.startsWith(`${day}/`)) return this.scope;
    const { accessKeySecret, literal, scopes } = this.options;
    this.scope = [day, ...scopes, literal.scopeSuffix].join('/');
    this.key = signingKey(literal.signingKeyPrefix + accessKeySecret, this.scope);
    return this.scope;
  }
}

/** Set by the signer, specific to one connection, or changed on the way. */
const neverSigned = [
  'authorization',
  'connection',
  'content-length',
  'expect',
  'host',
  'http2-settings',
  'keep-alive',
  'proxy-authenticate',
  'proxy-authorization',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
  'user-agent',
  // Each proxy on the way may change these, like `X-Forwarded-*`.
  'forwarded',
  'grpc-timeout',
  'max-forwards',
  'via',
  'x-amzn-trace-id',
  'x-real-ip',
  'x-request-id',
  // Each upstream attempt has its own span.
  'b3',
  'traceparent',
  'tracestate',
  'x-b3-flags',
  'x-b3-parentspanid',
  'x-b3-sampled',
  'x-b3-spanid',
  'x-b3-traceid',
];
