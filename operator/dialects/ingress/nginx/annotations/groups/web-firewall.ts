// ModSecurity. With `waf.enabled` its keys become a WAF. Without that, paths that rely on it are closed. The default
// configuration of ingress-nginx is detection-only, so an Ingress is then served if its rules are certain to block nothing
// there.

import { canRefuse, readCustomRules, splitDirectives } from '#proxy/filters/schemas.ts';
import { type Feature, meaningless, works } from '../feature.ts';
import type { Keys } from '../keys.ts';
import type { FilterFields } from '../origins.ts';
import type { Route } from '../route.ts';
import { parseFlag } from '../values.ts';

const remedy = 'the web application firewall is off; set `waf.enabled: true` in the values of the chart';
const traits = { protects: true, global: true } as const;
const [enable, coreRules, snippet] = ['enable-modsecurity', 'enable-owasp-core-rules', 'modsecurity-snippet'] as const;
const globalCoreRules = 'enable-owasp-modsecurity-crs';
/** The default of `proxy-body-size`. */
const maxBodySize = 1024 * 1024;

export const webFirewall: Feature = {
  title: 'Web application firewall',
  keys: {
    [enable]: works('', traits),
    [coreRules]: works('', traits),
    [snippet]: works('', traits),
    'modsecurity-transaction-id': meaningless('hits are logged with the request ID'),
  },
  options: { [globalCoreRules]: 'false' },
  read(keys, route) {
    const enabled = keys.flag(enable);
    if (enabled === false) return keys.unused([enable, coreRules, snippet], 'ModSecurity is off');
    const ownCoreRules = keys.flag(coreRules);
    if (ownCoreRules === false) keys.unused([coreRules], 'the rules are off');
    // Rules apply even without `enable-modsecurity`, which may be set in a ConfigMap that we cannot see.
    const used = [
      ...(enabled === true ? [enable] : []),
      ...(ownCoreRules === true && keys.has(coreRules) ? [coreRules] : []),
      ...(keys.has(snippet) ? [snippet] : []),
    ];
    if (used.length === 0) return;
    const { config, waf } = keys.context.options;
    const hasCoreRules =
      ownCoreRules === true ||
      [coreRules, globalCoreRules].some((key) => parseFlag(config[key]?.trim() || 'false') !== false);
    if (waf === true) return addFirewall(keys, route, { hasCoreRules, key: used[0] ?? enable });
    const blocks = mayBlock(keys, hasCoreRules);
    const message = blocks ? remedy : `${remedy}. ModSecurity would only log, so the paths are served`;
    for (const key of used)
      keys.setVerdict(key, 'unsupported', keys.has(key) ? message : `is on, but ${message}`, blocks);
  },
};

function addFirewall(keys: Keys, route: Route, { hasCoreRules, key }: { hasCoreRules: boolean; key: string }): void {
  // nginx reads a snippet as a quoted string.
  const [global = '', own = ''] = [keys.context.options.config, keys.configured].map((from) =>
    from[snippet]?.replaceAll(/\\(["'\\])/g, '$1'),
  );
  const configured = global === '' ? own : `${global}\n${own}`;
  const setsEngine = splitDirectives(configured).some(({ tokens: [name = ''] }) => /^SecRuleEngine/i.test(name));
  const customRules = setsEngine ? configured : `${configured}\nSecRuleEngine DetectionOnly`;
  const rules = readCustomRules(customRules);
  // A file that is not visible here may turn the engine on.
  const blocks = canRefuse(rules) || (rules.faults.length > 0 && directivesOf(configured).some(isDoubtful));
  const globalFaults = readCustomRules(global).faults.map((fault) =>
    keys.has(snippet) ? `in \`nginxClass.config\`, ${fault}` : fault,
  );
  for (const fault of [...globalFaults, ...readCustomRules(own).faults].slice(0, 10))
    keys.setVerdict(snippet, 'unsupported', `has a rule that cannot run: ${fault}`, blocks);
  if (!hasCoreRules && rules.statements.length + rules.coreFiles.size === 0) return;
  if (!setsEngine && !blocks)
    keys.setVerdict(
      key,
      'differs',
      'the rules only detect, as with the stock modsecurity.conf; to block, put `SecRuleEngine On` into `modsecurity-snippet`',
    );
  const firewall: FilterFields = {
    name: 'modsecurity',
    kind: 'WAF',
    mode: blocks ? 'block' : 'detect',
    loadOwaspCrs: hasCoreRules,
    // Load all files of the Core Rule Set, even if the snippet includes only some.
    ...(hasCoreRules && { owaspRules: ['*'] }),
    customRules,
    ...(!rules.settings.has('secrequestbodylimit') && { maxBodySize }),
  };
  (blocks ? route.entrance : route.observers).push({ ...firewall, origin: keys.origin(key) });
}

/** The snippet of an Ingress adds to that of the controller's ConfigMap, and its `SecRuleEngine` takes precedence. */
function mayBlock(keys: Keys, hasCoreRules: boolean): boolean {
  // This applies to our own class too, because the Ingress was written for a controller with this configuration.
  const { config } = keys.context.options;
  const [own, global] = [directivesOf(keys.configured[snippet]), directivesOf(config[snippet])];
  const all = [...own, ...global];
  if (all.some(isDoubtful)) return true;
  const engines = [own, global]
    .map((lines) => lines.filter((line) => engine.test(line)))
    .find(({ length }) => length > 0);
  if (engines !== undefined) return !engines.every((line) => detecting.test(line));
  // Rules are meant to block, and a configuration file that is not visible here may turn the engine on.
  return hasCoreRules || !all.every((line) => setting.test(line));
}

const engine = /^SecRuleEngine\b/i;
const detecting = /^SecRuleEngine\s+"?(?:DetectionOnly|Off)"?$/i;
const shippedFile =
  /^Include\s+\/etc\/nginx\/(?:modsecurity\/modsecurity|owasp-modsecurity-crs\/nginx-modsecurity)\.conf$/i;
/** Directives that add no rule. */
const setting =
  /^(?:Sec(?:Audit|Debug|RuleRemove|RequestBody|ResponseBody|Pcre|Status|Tmp|Data|Upload)\w*\s|Include\s+\S+\/modsecurity\.conf$)/i;

function directivesOf(text = ''): string[] {
  const lines = text.split(/\r\n?|\n/).map((line) => line.trim());
  const joined = lines
    .filter((line) => !line.startsWith('#') || /'\s*;/.test(line))
    .join('\n')
    .replaceAll('\\\n', '');
  return joined.split('\n').filter((line) => line !== '');
}

/** Whether the line may turn the engine on, load rules that do, or escape into nginx's configuration. */
function isDoubtful(line: string): boolean {
  if (engine.test(line) || shippedFile.test(line)) return false;
  const rest = line.replaceAll(/ctl:ruleEngine=(?:Off|DetectionOnly)\b/gi, '');
  return !/^Sec\w+\s/i.test(rest) || /ruleEngine|SecRemoteRules|\sInclude\s|'\s*;/i.test(rest);
}
