// Signs requests: sets the date and body hash headers and Authorization.

import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import { sha256Hex } from '#proxy/primitives/crypto/digest.ts';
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
    const { accessKeyId, literal, plainPath } = this.options;
    const { headers } = request;
    const time = now.toISOString().replace(/[:-]|\.\d+/g, '');
    const bodyHash = this.readsBody ? sha256Hex(body) : unsignedBody;
    headers.set(literal.date, time);
    headers.set(literal.contentSha256, bodyHash);
    const names = new Set(headers.names.map((name) => name.toLowerCase()).filter((name) => !this.ignored.has(name)));
    const signed: Signed = {
      algorithm: literal.algorithmValue,
      time,
      scope: this.scopeOf(time.slice(0, 8)),
      headers: [...names, 'host'].toSorted(),
      bodyHash,
      plainPath,
    };
    const signature = signatureOf(request, signed, this.key);
    headers.set(
      'Authorization',
      `${signed.algorithm} Credential=${accessKeyId}/${signed.scope}, SignedHeaders=${signed.headers.join(';')}, Signature=${signature}`,
    );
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
  'keep-alive',
  'proxy-authorization',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
  'user-agent',
  'via',
  // Each attempt at a server has a span of its own.
  'b3',
  'traceparent',
  'x-b3-flags',
  'x-b3-parentspanid',
  'x-b3-sampled',
  'x-b3-spanid',
  'x-b3-traceid',
];
