// Protected resource metadata (RFC 9728). The WWW-Authenticate header of a refusal links to a public document, which
// lists the authorization servers at which the client can get a token.

import { decodedPathOf } from '#proxy/common/primitives/paths/decoded-path.ts';
import { answerWith } from '#proxy/pipeline/answers.ts';
import type { PipelineRequest, RequestContext } from '#proxy/pipeline/filter.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { ResourceMetadataSpec } from './resource-metadata-schema.ts';

const wellKnown = '/.well-known/oauth-protected-resource';

export class ResourceMetadata {
  private readonly url: string;
  /** MCP clients also look for the document without the resource's path. */
  private readonly paths: readonly string[];
  private readonly scopes: string;
  private readonly document: string;

  constructor({ resource, authorizationServers, scopes }: ResourceMetadataSpec) {
    const { origin, pathname } = new URL(resource);
    const path = wellKnown + pathname.replace(/\/$/, '');
    this.url = origin + path;
    this.paths = [decodedPathOf(path), wellKnown];
    this.scopes = scopes?.join(' ') ?? '';
    this.document = JSON.stringify({
      resource,
      authorization_servers: authorizationServers,
      scopes_supported: scopes,
      bearer_methods_supported: ['header'],
    });
  }

  isAskedFor({ method, target }: PipelineRequest): boolean {
    return (method === 'GET' || method === 'HEAD') && this.paths.includes(decodedPathOf(target).replace(/\/$/, ''));
  }

  answer(ctx: RequestContext): void {
    const headers = HeaderList.of(['Content-Type', 'application/json'], ['Access-Control-Allow-Origin', '*']);
    answerWith(ctx, 200, this.document, headers);
  }

  /** Adds the document's URL and the scopes to a refusal that asks for a token. */
  extendChallenge(response: HeaderList): void {
    const challenge = response.get('www-authenticate') ?? '';
    if (!challenge.startsWith('Bearer')) return;
    const separator = challenge === 'Bearer' ? ' ' : ', ';
    const scope = this.scopes === '' || challenge.includes(' scope=') ? '' : `, scope="${this.scopes}"`;
    response.set('WWW-Authenticate', `${challenge}${separator}resource_metadata="${this.url}"${scope}`);
  }
}
