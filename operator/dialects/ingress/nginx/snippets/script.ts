// `if`, `set`, `rewrite`, `return` and `break`, which nginx runs in source order, before it checks access.

import { isBuiltIn } from '#proxy/filters/schemas.ts';
import { type Action, type Step, withOrigin } from '../annotations/origins.ts';
import { rewriteSteps } from '../annotations/rewrite.ts';
import type { Block } from './block.ts';
import { ifConditions, matching } from './conditions.ts';
import { assign, guarded, holds } from './model.ts';
import type { Directive } from './parser.ts';
import type { Reader } from './reader.ts';

const stop: Action = { result: '' };

/** `path`: the location's path, whose extension determines the content type of a body. */
export function scriptOf(block: Block, path = ''): Step[] {
  const tracksBlock = block.blocks('if').some(([, inner]) => inner.hasSettings);
  const stepsOf = (directive: Directive): Step[] => {
    const { name } = directive;
    if (name === 'set') return [{ do: assignment(block.reader, directive) }];
    if (name === 'return') return [{ do: response(block, directive, path) }];
    if (name === 'rewrite') return rewrite(block, directive);
    if (name === 'break') return [{ do: [assign('again', ''), stop] }];
    const inner = block.children.get(directive);
    if (name !== 'if' || inner === undefined) return [];
    const when = ifConditions(block.reader, directive);
    const steps = scriptOf(inner, path);
    // Only the settings of the last `if` that matched apply, even if it has none.
    const enter = tracksBlock ? [assign('block', inner.hasSettings ? inner.id : block.id)] : [];
    if (inner.own('access_log')[0]?.args[0] === 'off') enter.push({ accessLog: false });
    if (steps.every((step) => step.when === undefined))
      return [{ when, do: [...enter, ...steps.flatMap((step) => step.do)] }];
    return [{ when, do: [...enter, assign('if', inner.id)] }, ...guarded([holds('if', inner.id)], steps)];
  };
  return block.directives.flatMap((one) => withOrigin(block.reader.keys.origin(one.source), stepsOf(one)));
}

const changeable = /^(args$|best_http_host$|pass_|(http|arg|cookie)_)/;

export function assignment(reader: Reader, directive: Directive): Action[] {
  const [variable = '', value = ''] = directive.args;
  const name = variable.slice(1).toLowerCase();
  if (!/^\$[a-z_]\w{0,200}$/i.test(variable)) return reader.invalid(directive, 'needs a variable such as `$name`');
  if (name === 'limit_rate')
    return reader.unsupported(directive, 'cannot limit the rate; use the annotation `limit-rate`');
  if (isBuiltIn(name) && !changeable.test(name)) {
    return reader.unsupported(directive, `cannot change \`$${name}\`; use another name`);
  }
  return reader.knows(directive, value) ? [{ set: { name, value } }] : [];
}

const url = /^(https?:\/\/|\$scheme)/;
const types = new Map([
  ['txt', 'text/plain'],
  ['html', 'text/html'],
  ['css', 'text/css'],
  ['xml', 'text/xml'],
  ['js', 'application/javascript'],
  ['json', 'application/json'],
]);

function response(block: Block, directive: Directive, path: string): Action[] {
  const { reader } = block;
  const { args, line } = directive;
  const [code = '', text] = args.length === 1 && url.test(args[0] ?? '') ? ['302', ...args] : args;
  if (!/^[2-5]\d\d$/.test(code)) return reader.unsupported(directive, 'needs a URL or a status from 200 to 599');
  const status = Number(code);
  if (status === 444) reader.differs(directive, 'sends the status 444 instead of closing the connection');
  const respond = status < 400 ? { status } : { status, reason: `\`return\` in line ${line} of a snippet` };
  if (text === undefined || status === 204 || !reader.knows(directive, text)) return [{ respond }];
  if (/^30[12378]$/.test(code)) return [{ respond: { status, location: text, ...relativity(block) } }];
  // The type decides how variables are escaped.
  const configured = block.nearest('add_header').find((one) => one.args[0]?.toLowerCase() === 'content-type')?.args[1];
  const byPath = types.get(/\.(\w+)\$?$/.exec(path)?.[1] ?? '');
  const contentType = configured ?? byPath ?? block.setting('default_type')?.args[0] ?? 'text/html';
  return [{ respond: { ...respond, body: text, contentType } }];
}

function relativity(block: Block): { relative?: true } {
  const isRelative = block.is('absolute_redirect', 'off') || block.reader.keys.text('relative-redirects') === 'true';
  return isRelative ? { relative: true } : {};
}

/** Whether nginx repeats the location search for the new path after this directive. */
export function isRerouting(
  { name, args: [, replacement = '', flag = 'last'] }: Directive,
  level = 'location',
): boolean {
  return name === 'rewrite' && !url.test(replacement) && (flag === 'last' || (flag === 'break' && level === 'server'));
}

function rewrite(block: Block, directive: Directive): Step[] {
  const { reader } = block;
  const [configured = '', replacement = '', flag = ''] = directive.args;
  if (!/^(|last|break|redirect|permanent)$/.test(flag)) {
    return reader.invalid(directive, 'has an unknown flag; expected `last`, `break`, `redirect` or `permanent`');
  }
  const conditions = matching(reader, directive, { value: '$uri', matches: configured });
  const matches = conditions.pop()?.matches;
  if (matches === undefined || !reader.knows(directive, replacement)) return [];
  // In nginx, an expression without groups clears the groups of earlier expressions.
  const pattern = /\$\d/.test(replacement) && !matches.includes('(') ? `${matches}()` : matches;
  const afterwards = [
    assign('moved', '1'),
    assign('again', flag === 'break' ? '' : '1'),
    ...(flag === '' ? [] : [stop]),
  ];
  const status = flag === 'permanent' ? { status: 301 } : flag === 'redirect' ? { status: 302 } : {};
  const steps = rewriteSteps({ pattern, replacement, afterwards, ...status });
  for (const { respond } of steps.at(-1)?.do ?? []) Object.assign(respond ?? {}, relativity(block));
  return guarded(conditions, steps);
}
