import { expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { ruleFindings } from '../schema.ts';
import { exclusionRule, generalise } from './exclusions.ts';
import { withoutRefusedForms } from './refused-forms.ts';
import { readCustomRules } from './seclang.ts';

it.each([
  ...[
    'SecRemoteRules',
    'SecRuleScript',
    'SecDataset',
    'SecIgnoreRuleCompilationErrors',
    'SecConnEngine',
    'SecHashEngine',
    'SecRuleUpdateTargetByMsg',
    'SecGeoLookupDb',
    'SecRul',
  ].map((name) => [`${name} On`, name]),
  ...['@rbl', '@inspectFile', '@geoLookup', '@validateSchema', '@pmFromFile', '@ipMatchFromFile'].map((name) => [
    `SecRule ARGS "${name} a" "id:1"`,
    name,
  ]),
  ...['initcol', 'expirevar', 'setvar', 'setenv', 'exec', 't', 'phase'].map((name) => [
    `SecAction "id:1,${name}:ip.a"`,
    name,
  ]),
  ...['IP', 'GEO', 'RESPONSE_BODY', 'FILES_TMP_CONTENT'].map((name) => [`SecRule ARGS|${name} a "id:1"`, name]),
  ['SecRule ARGS "a(?!b)" "id:1"', 'look-around'],
  ['SecRule ARGS "@rx (a)\\1" "id:1"', 'back-references'],
  ['SecRule REMOTE_ADDR "@ipMatch 10.0.0.1 10.0.0.2" "id:1"', 'commas'],
  ['SecRule ARGS "a" "id:1,chain"', 'chain'],
  ['SecRule ARGS "a" "id:1', 'quotes'],
  ['SecRule ARGS a "id:1,phase:3,deny"', 'never runs'],
  ['SecRule ARGS a "id:1,phase:response,block"\nSecDefaultAction "phase:4,deny"', 'never runs'],
  ['SecRule ARGS a "id:1,phase:4,pass,setvar:tx.outbound_anomaly_score_pl1=+5"', 'never runs'],
  [`SecDefaultAction "phase:2,${'t:trim,'.repeat(33)}pass"`, 'over 32 transformations'],
  ['SecRuleEngine Yes', 'DetectionOnly'],
  ['Include /etc/own.conf', 'own.conf'],
])('refuses %s with its line', (rule = '', word = '') => {
  const source = `# A comment\r\n\r\n${rule}`;
  const message = expect.stringMatching(new RegExp(`^line 3: .*${word}`));
  expect(ruleFindings(source, 'block')).toEqual([[message, 'InvalidRule']]);
  expect(ruleFindings(source, 'detect')).toEqual([[message, 'RuleSkipped']]);
});

it("drops a whole chain if one of its rules is invalid, and accepts ModSecurity's looser syntax", () => {
  const source = `SecRule ARGS a "id:1,deny,chain"\nSecRule IP:n b\nsecrule\t"ARGS:/a|b/|XML:/*"  c \\\n "id:2,msg:'a, exec'"`;
  expect(readCustomRules(source).statements).toEqual([
    { line: 3, text: `secrule ARGS:/a|b/|XML:/* "c" "id:2,msg:'a, exec'"` },
  ]);
});

it('accepts default actions with 32 transformations', () => {
  expect(readCustomRules(`SecDefaultAction "phase:2,${'t:trim,'.repeat(32)}pass"`).faults).toEqual([]);
});

// Comparing each statement with each default action would take minutes, and exceed the timeout.
it('reads the longest list of default actions in linear time', () => {
  const source = `${'SecDefaultAction log\n'.repeat(12_000)}SecDefaultAction "deny,t: trim"\nSecRule ARGS a "phase:1"`;
  expect(withoutRefusedForms(readCustomRules(source).statements).map(({ text }) => text)).toEqual([
    'SecDefaultAction "phase:1,deny"',
    'SecRule ARGS "a" "t:trim,phase:1"',
  ]);
});

const pieces = ['SecRule', 'SecAction', 'Include', 'ARGS', 'chain', ',deny', '%{a}', ...' "\'\\\n`/:|*é'.split('')];
const texts = fc.string({ unit: fc.constantFrom(...pieces), maxLength: 30, size: 'max' });

it('passes only known directives on to the engine, whatever it reads', async () => {
  await fc.assert(
    fc.property(texts, (text) => {
      for (const statement of readCustomRules(text).statements)
        expect(statement.text).toMatch(/^(Sec(Rule|Action) .*\n?)+$/);
    }),
    { numRuns: 2000 },
  );
});

it("keeps a client's text from becoming SecLang or YAML in an exclusion", async () => {
  await fc.assert(
    fc.property(texts, (text) => {
      const rule = exclusionRule({ rule: 1, variable: `ARGS:${text}`, path: `/${text}` }, 2);
      expect(readCustomRules(rule)).toMatchObject({ faults: [], statements: [{ text: rule }] });
      expect(rule + generalise(text)).not.toMatch(/'|,deny/);
    }),
  );
});
