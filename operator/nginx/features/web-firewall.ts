// ModSecurity. There is no web application firewall here, so paths that rely on one are closed.

import { type Feature, meaningless, unsupported } from '../feature.ts';

const remedy = 'there is no web application firewall; put one in front of the gateway or of the backend';
const firewall = unsupported(remedy, { protects: true, global: true });

export const webFirewall: Feature = {
  title: 'Web application firewall',
  keys: {
    'enable-modsecurity': firewall,
    'enable-owasp-core-rules': firewall,
    'modsecurity-snippet': firewall,
    'modsecurity-transaction-id': meaningless('it only names entries in the log of ModSecurity'),
  },
  read(keys) {
    const enabled = keys.flag('enable-modsecurity');
    if (enabled === true)
      keys.judge('enable-modsecurity', 'unsupported', keys.has('enable-modsecurity') ? remedy : `is on, but ${remedy}`);
    if (enabled === false)
      keys.unused(['enable-modsecurity', 'enable-owasp-core-rules', 'modsecurity-snippet'], 'ModSecurity is off');
    else if (keys.flag('enable-owasp-core-rules') === false)
      keys.unused(['enable-owasp-core-rules'], 'the rules are off');
  },
};
