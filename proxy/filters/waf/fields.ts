// The fields that a WAF either has itself, or takes from a rule group of a WAFController.

import { z } from 'zod';
import { cidrField, flag, list, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { maxRulesLength } from './rules/seclang.ts';
import { coreFilesNamed } from './rules/vocabulary.ts';

export const defaultInspectedBytes = 128 * 1024;
export const maxInspectedBytes = 16 * 1024 * 1024;

const networks = (description: string) => list(cidrField('Address or network.'), 10_000, description).default([]);
const country = text('ISO code.', 2).refine((value) => /^[A-Za-z]{2}$/.test(value), {
  error: 'a code of two letters, such as `DE`',
});
// Denied countries must exist, because a mistyped code would refuse nobody. In an allow list, such a code admits
// nobody, which is safe.
const deniedCountry = country.refine((code) => !/^[A-Za-z]{2}$/.test(code) || isRegion(code.toUpperCase()), {
  error: 'the ISO 3166 code of a country, such as `JP` for Japan',
});
const coreFile = requiredText('File name.', 128).refine((name) => coreFilesNamed(name) !== null, {
  error: 'a file of the Core Rule Set, such as `REQUEST-942-APPLICATION-ATTACK-SQLI.conf`',
});

export const wafRuleFields = {
  loadOwaspCrs: flag('Runs the Core Rule Set. On by default, except in rule groups.').optional(),
  owaspRules: list(coreFile, 64, 'Runs only these of its files.').optional(),
  customRules: sourced(text('SecLang, which runs first.', maxRulesLength).meta({ protects: true })).optional(),
  ipBlocker: z
    .strictObject({ whitelist: networks('Only these may pass.'), blacklist: networks('Always refused.') })
    .meta({ description: 'Client addresses.', protects: true })
    .optional(),
  geoIPBlocker: z
    .strictObject({
      dbPath: requiredText('MaxMind database with countries on the proxies, within `--file-roots`.', 4096),
      dbUpdateCron: text('Ignored: changes apply within a minute.').optional(),
      allowedCountries: list(country, 256, 'Only these may pass.').default([]),
      deniedCountries: list(deniedCountry, 256, 'Always refused.').default([]),
    })
    .meta({ description: 'Client countries.', protects: true })
    .optional(),
};

/** Also accepts former countries, the codes for private use, `EL` for Greece, and MaxMind's `AP` for Asia/Pacific. */
function isRegion(code: string): boolean {
  if (/^(?:AA|Q[M-Z]|X.|ZZ|EL|AP)$/.test(code)) return true;
  return new Intl.DisplayNames('en', { type: 'region', fallback: 'none' }).of(code) !== undefined;
}
