// `$cookie_NAME` and `$arg_NAME` only read the first of several values. Where they decide about access, the others must
// not reach the server.

import { rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import { cookieValue } from '#proxy/protocols/exchange/cookies.ts';
import { dropOtherSpellings, keepCookie, keepParameter } from '#proxy/protocols/exchange/copies.ts';
import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import { pairValue } from './built-in.ts';
import { variablesIn } from './text.ts';

export type CopyRemover = (request: PipelineRequest) => void;

/** For each header, cookie and parameter that the texts read as a variable, a function that removes its duplicates. */
export function copyRemovers(texts: readonly string[]): CopyRemover[] {
  return [...new Set(texts.flatMap(variablesIn))].flatMap((variable) => {
    const [, family = '', name = ''] = /^(http|cookie|arg)_(.+)$/.exec(variable.toLowerCase()) ?? [];
    return removers[family]?.(name) ?? [];
  });
}

const removers: Readonly<Record<string, (name: string) => CopyRemover>> = {
  // `$http_NAME` contains all lines of the header, so only other spellings of its name are unchecked.
  http(name) {
    const lower = name.replaceAll('_', '-');
    return ({ headers }) => {
      if (headers.has(lower)) dropOtherSpellings(headers, lower);
    };
  },
  cookie:
    (name) =>
    ({ headers }) => {
      const value = pairValue(headers.getAll('cookie').join(';'), ';', name);
      keepCookie(headers, name, cookieValue(`=${value}`));
    },
  arg: (name) => (request) => {
    const value = pairValue(rawQueryOf(request.target).slice(1), '&', name);
    request.target = keepParameter(request.target, name, (pair) => pair.replace(/^[^=]*=?/, '') === value);
  },
};
