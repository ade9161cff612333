// The relative links of an index page only work if the browser's URL ends with a slash. That is decided by the URL that the
// client sent, because routes and filters may have rewritten the path since.

import type { RequestContext, RoutePath } from '#proxy/pipeline/filter.ts';
import { decodedPathOf } from '#proxy/common/primitives/paths/decoded-path.ts';
import { beginEffort, type Regexp } from '#proxy/common/primitives/text/regexp.ts';
import { rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';

/** How the rewritten path names a folder: `/docs` is `bare`, and `/docs/` is `slashed`. */
export type FolderSpelling = 'bare' | 'slashed';

/** The `Location` that adds the slash, or null to serve the index. It is relative, so it cannot lead to another host. */
export function folderRedirect(ctx: RequestContext, spelling: FolderSpelling, rewrite: Regexp | null): string | null {
  const { sentTarget, routePath } = ctx;
  const sent = rawPathOf(sentTarget);
  if (sent.endsWith('/')) return null;
  const path = decodedPathOf(sent);
  beginEffort();
  const name = sent.slice(sent.lastIndexOf('/'));
  // The route for `/docs/` may protect that folder, so a request for it is never served without the slash.
  const namesFolder = spelling === 'bare' && decodedPathOf(ctx.request?.target ?? '').endsWith(decodedPathOf(name));
  if (!namesFolder && !takes(routePath, `${path}/`)) return null;
  if (spelling === 'slashed') {
    // The slash comes from a rewrite, which has either stripped a prefix or maps all paths below a prefix to the same
    // page.
    const parent = path.slice(0, path.lastIndexOf('/') + 1);
    const isTop = !takes(routePath, parent) || (rewrite?.test(`${path}/`) === true && !rewrite.test(parent));
    if (!isTop) return null;
  }
  return `.${name.replaceAll('\\', '%5C')}/${rawQueryOf(sentTarget)}`;
}

function takes({ exact, prefix, regexp }: RoutePath, path: string): boolean {
  // A pattern of the RadixTree router.
  if (exact.endsWith('*')) return true;
  if (exact === '' && prefix === '' && regexp === null) return true;
  return path === exact || (prefix !== '' && path.startsWith(prefix)) || regexp?.test(path) === true;
}
