// Decides which pages may open a WebSocket. Browsers send cookies with the handshake of any page, and only Origin
// identifies that page to the server (RFC 6455 10.2).

import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import { compileGlob, type Glob } from '#proxy/toolkit/fields/glob.ts';

export type OriginTest = (request: PipelineRequest) => boolean;

/** Clients without Origin are not browsers. A pattern without `://` only matches the host. */
export function compileOrigins(patterns: readonly string[]): OriginTest {
  const globs = patterns.flatMap((pattern): (readonly [Glob, boolean])[] => {
    const glob = compileGlob(pattern.toLowerCase());
    return glob === null ? [] : [[glob, pattern.includes('://')]];
  });
  return ({ headers, authority }) => {
    const origins = headers.getAll('origin');
    return origins.every((origin) => {
      const url = URL.parse(origin);
      if (url === null || url.host === '') return false;
      const isOwn = url.host === authority.toLowerCase().replace(url.protocol === 'https:' ? /:443$/ : /:80$/, '');
      return isOwn || globs.some(([glob, whole]) => glob(whole ? `${url.protocol}//${url.host}` : url.host));
    });
  };
}
