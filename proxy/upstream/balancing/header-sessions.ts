// Sticky sessions for protocols in which the server issues a session ID in a header and the client repeats it, such as MCP.
// The client gets a token made of a digest of the server and the server's ID, and the server gets its own ID back. The token
// holds all the state, so every proxy finds the same server. It can only select a member of the pool.

import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { UpstreamRequest } from '../upstream.ts';
import type { NamedTarget } from './hashing.ts';
import { serverDigest, targetsByDigest } from './target-lists.ts';

const tokenForm = /^eg([0-9a-f]{16})([\w-]+)$/;

export class HeaderSessions<T extends NamedTarget> {
  /** In lower case. */
  private readonly header: string;
  private readonly byDigest: ReadonlyMap<string, T>;

  constructor(header: string, usable: readonly T[]) {
    this.header = header;
    this.byDigest = targetsByDigest(usable);
  }

  /** Null if the pool's policy should decide. A server that does not know the session tells the client to start anew. */
  find(request: UpstreamRequest, passed?: ReadonlySet<T>): T | null {
    const target = this.byDigest.get(this.tokenOf(request)?.[1] ?? '');
    return target === undefined || passed?.has(target) === true ? null : target;
  }

  /** The request with the server's own ID. A value that is no token passes unchanged. */
  forServer(request: UpstreamRequest): UpstreamRequest {
    const id = Buffer.from(this.tokenOf(request)?.[2] ?? '', 'base64url').toString('latin1');
    // A client can encode any bytes, such as a line break.
    if (!/^[!-~]+$/.test(id)) return request;
    const headers = request.headers.clone();
    headers.set(this.header, id);
    return { ...request, headers };
  }

  /** Replaces the ID in a response from `target` by its token. */
  mark(_: UpstreamRequest, target: T, response: HeaderList): void {
    const id = response.get(this.header);
    if (id) response.set(this.header, `eg${serverDigest(target.id)}${Buffer.from(id, 'latin1').toString('base64url')}`);
  }

  private tokenOf({ headers }: UpstreamRequest): RegExpExecArray | null {
    return tokenForm.exec(headers.get(this.header) ?? '');
  }
}
