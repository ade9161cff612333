// `error_page` with a URL, or with a named location that ends in `return`.

import type { Step } from '#proxy/filters/schemas.ts';
import type { Route } from '../annotations/route.ts';
import type { Block } from './block.ts';
import { assign, guarded } from './model.ts';
import { scriptOf } from './script.ts';

export function readErrorPages(server: Block, main: Block, route: Route): void {
  const { reader } = main;
  route.errorSteps = main.nearest('error_page').flatMap((directive): Step[] => {
    const codes = directive.args.slice(0, -1);
    const target = directive.args.at(-1) ?? '';
    const override = codes.at(-1)?.startsWith('=') === true ? codes.pop()?.slice(1) : undefined;
    if (codes.some((code) => !/^[345]\d\d$/.test(code)))
      return reader.invalid(directive, 'needs statuses from 300 to 599');
    if (route.errorCodes.length > 0 || route.defaultBackend !== '') {
      return reader.skipped(directive, '`custom-http-errors` and `default-backend` take precedence');
    }
    const [, named] = server.blocks('location').find(([{ args }]) => args.at(-1) === target) ?? [];
    if (/^(https?:|\$scheme)/.test(target) && reader.knows(directive, target, false)) {
      const respond = { status: /^30[12378]$/.test(override ?? '') ? Number(override) : 302, location: target };
      return codes.map((equals) => ({ when: [{ value: '$status', equals }], do: [{ respond }] }));
    }
    if (named === undefined || named.own('return').length === 0) {
      return reader.skipped(
        directive,
        'it needs a URL or a location with `return`; use `custom-http-errors` for other pages',
      );
    }
    return codes.flatMap((equals) => {
      const steps = scriptOf(named, target);
      // Without `=`, a page keeps the status of the error.
      for (const { respond } of steps.flatMap((step) => step.do)) {
        if (respond?.body !== undefined && override !== '') respond.status = Number(override ?? equals);
      }
      return guarded([{ value: '$status', equals }], [{ do: [assign('block', named.id)] }, ...steps]);
    });
  });
  if (route.errorSteps.length > 0) route.interceptsErrors = main.is('proxy_intercept_errors', 'on');
}
