import { expect, it } from 'vitest';
import { redirectorSchema } from '#proxy/filters/redirector/schema.ts';
import { requestAdaptorSchema } from '#proxy/filters/request-adaptor/schema.ts';

const match = '^/(a)/(?P<id>b)';

function messages(replacement: string): string[] {
  const path = { regexpReplace: { regexp: match, replace: replacement } };
  return [
    ...(redirectorSchema.check?.(redirectorSchema.spec.parse({ match, replacement })) ?? []),
    ...(requestAdaptorSchema.check?.(requestAdaptorSchema.spec.parse({ path })) ?? []),
  ].map(([, message, code]) => `${code}: ${message}`);
}

it.each([
  ['/$1_old', /^SuspiciousValue: .* no group `1_old`; write `\$\{1\}_old`$/],
  ['/$3', /no group `3`/],
  ['https://$host/$1', /no group `host`/],
])('warns that the replacement %s drops text', (replacement, message) => {
  expect(messages(replacement)).toEqual([expect.stringMatching(message), expect.stringMatching(message)]);
});

it('accepts groups that exist, and dollar signs', () => {
  expect(messages('/$0/${1}_old/$2/$id/${id}/$$top/$')).toEqual([]);
});

it.each([305, 999])('reports the status code %d once', (statusCode) => {
  expect(redirectorSchema.spec.safeParse({ match, replacement: '/', statusCode }).error?.issues).toHaveLength(1);
});
