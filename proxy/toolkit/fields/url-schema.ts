import { integer, text } from '#proxy/common/primitives/schema/fields.ts';
import { compile } from '#proxy/common/primitives/text/regexp.ts';

/** With or without a port. */
export function hostField(description: string) {
  return text(description, 253).refine((host) => /^(?:(?:[\w.-]+|\[[\da-f:.]+\])(?::\d+)?)?$/i.test(host), {
    error: 'a host, such as `example.com`',
  });
}

const redirects: readonly number[] = [300, 301, 302, 303, 304, 307, 308];

export function redirectCode() {
  return integer('Status code. Only 307 and 308 make clients keep the method and body.', 300, 308).refine(
    // A code outside the range is already reported elsewhere.
    (code) => redirects.includes(code) || code < 300 || code > 308,
    { error: `one of ${redirects.join(', ')}` },
  );
}

/** Warns about a reference to a group that `pattern` does not have. As in Go, it inserts nothing, and `$1x` is the group `1x`. */
export function checkGroups(
  path: string,
  pattern: string,
  replacement: string,
): [path: string, message: string, code?: 'SuspiciousValue'][] {
  const { groupCount, groupNames } = compile(pattern);
  for (const [reference, bare, braced] of replacement.matchAll(/\$(?:\$|(\w+)|\{(\w+)\})/g)) {
    const name = bare ?? braced;
    if (name === undefined || (/^\d+$/.test(name) ? Number(name) <= groupCount : Object.hasOwn(groupNames, name)))
      continue;
    const [, number, rest] = /^(\d+)(\D.*)$/.exec(name) ?? [];
    const remedy =
      number === undefined ? 'add the group, or write `$$` for a dollar sign' : `write \`\${${number}}${rest}\``;
    return [
      [
        path,
        `\`${reference}\` inserts nothing, because the expression has no group \`${name}\`; ${remedy}`,
        'SuspiciousValue',
      ],
    ];
  }
  return [];
}
