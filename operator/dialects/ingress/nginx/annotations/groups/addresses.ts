import { allAddresses } from '../access.ts';
import { type Feature, works } from '../feature.ts';
import { withOrigin } from '../origins.ts';

const list = works('', { protects: true, global: true });

export const addresses: Feature = {
  title: 'Client addresses',
  keys: {
    'allowlist-source-range': list,
    'whitelist-source-range': list,
    'denylist-source-range': list,
    satisfy: works(),
  },
  options: { 'block-cidrs': '' },
  read(keys, route) {
    const blocked = keys.networks('block-cidrs');
    if (blocked !== undefined) {
      const respond = { status: 403, reason: 'the client address is blocked' };
      const when = [{ value: '$remote_addr', within: blocked }];
      route.steps.push({ when, do: [{ respond }], origin: keys.origin('block-cidrs') });
    } else if (keys.text('block-cidrs') !== undefined) {
      keys.setVerdict('block-cidrs', 'invalid', 'cannot be applied; correct it', true);
    }
    const denied = keys.networks('denylist-source-range');
    if (denied !== undefined)
      route.addressRules.push({ allow: false, networks: denied, origin: keys.origin('denylist-source-range') });
    const [newer, older] = ['allowlist-source-range', 'whitelist-source-range'];
    const key = keys.has(newer) || keys.text(older) === undefined ? newer : older;
    if (key === newer) keys.unused([older], `\`${newer}\` takes precedence`);
    // A template that renders no addresses must not open the paths. ingress-nginx ignores an empty value only under the
    // older name.
    const isBlank =
      !keys.has(newer) && !keys.has(older) && (newer in keys.configured || Boolean(keys.configured[older]));
    if (isBlank)
      keys.setVerdict(
        newer in keys.configured ? newer : older,
        'invalid',
        'is empty; list the allowed addresses or networks',
      );
    const allowed = keys.networks(key);
    if (allowed !== undefined && !allAddresses.every((network) => allowed.includes(network))) {
      const rules: typeof route.addressRules = [
        { allow: true, networks: allowed },
        { allow: false, networks: allAddresses },
      ];
      route.addressRules.push(...withOrigin(keys.origin(key), rules));
    } else if (allowed !== undefined) {
      route.addressRules.push({ allow: true, networks: allAddresses, origin: keys.origin(key) });
    }
    route.satisfyAny = keys.choice('satisfy', ['all', 'any']) === 'any';
  },
};
