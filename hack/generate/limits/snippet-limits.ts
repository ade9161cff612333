// The rows of docs/reference/limits.md about snippets of ingress-nginx.

import { snippetLimits } from '#operator/dialects/ingress/nginx/snippets/parser.ts';
import { maxUnitBytes } from '#proxy/common/contract/messages.ts';
import { count, size } from '../amounts.ts';

const { directives, depth, locations, backends, length, copiedWords } = snippetLimits;
const closed = 'the paths of the Ingress answer 503';

export const snippetRows = [
  [
    'directives of a snippet; nested blocks; blocks with settings; backends',
    [directives, depth, locations, backends].map(count).join('; '),
    'none',
    closed,
  ],
  [
    'characters of a snippet; blocks with settings times the arguments of all directives; compiled size, which triples if a `rewrite` searches the location again',
    `${count(length)}; ${count(copiedWords)}; ${size(maxUnitBytes)}`,
    'none',
    closed,
  ],
] as const;
