// ModSecurity. There is no web application firewall here, so paths that rely on one are closed. The default
// configuration of ingress-nginx is detection-only, so an Ingress is served if its rules are certain to block nothing
// there.

import { type Feature, meaningless, unsupported } from '../feature.ts';
import type { Keys } from '../keys.ts';
import { parseFlag } from '../values.ts';

const remedy = 'there is no web application firewall; put one in front of the gateway or of the backend';
const traits = { protects: true, global: true } as const;
const [enable, coreRules, snippet] = ['enable-modsecurity', 'enable-owasp-core-rules', 'modsecurity-snippet'] as const;

export const webFirewall: Feature = {
  title: 'Web application firewall',
  keys: {
    [enable]: unsupported(`${remedy}. Alone it only detects, so the paths are served with a warning`, traits),
    [coreRules]: unsupported(
      'closes the paths, unless `modsecurity-snippet` has `SecRuleEngine DetectionOnly`',
      traits,
    ),
    [snippet]: unsupported(
      'closes the paths if it has `SecRuleEngine On`, rules without `SecRuleEngine DetectionOnly`, or unknown files',
      traits,
    ),
    'modsecurity-transaction-id': meaningless('it only names entries in the log of ModSecurity'),
  },
  read(keys) {
    const enabled = keys.flag(enable);
    if (enabled === false) return keys.unused([enable, coreRules, snippet], 'ModSecurity is off');
    const hasCoreRules = keys.flag(coreRules);
    if (hasCoreRules === false) keys.unused([coreRules], 'the rules are off');
    const blocks = mayBlock(keys, hasCoreRules === true);
    const message = blocks ? remedy : `${remedy}. ModSecurity would only log, so the paths are served`;
    if (enabled === true)
      keys.setVerdict(enable, 'unsupported', keys.has(enable) ? message : `is on, but ${message}`, blocks);
    if (hasCoreRules === true && keys.has(coreRules)) keys.setVerdict(coreRules, 'unsupported', message, blocks);
    if (keys.has(snippet)) keys.setVerdict(snippet, 'unsupported', message, blocks);
  },
};

/** The snippet of an Ingress adds to that of the controller's ConfigMap, and its `SecRuleEngine` takes precedence. */
function mayBlock(keys: Keys, hasCoreRules: boolean): boolean {
  // This applies to our own class too, because the Ingress was written for a controller with this configuration.
  const { config } = keys.context.options;
  const [own, global] = [directivesOf(keys.stated[snippet]), directivesOf(config[snippet])];
  const all = [...own, ...global];
  if (all.some(isDoubtful)) return true;
  const engines = [own, global]
    .map((lines) => lines.filter((line) => engine.test(line)))
    .find(({ length }) => length > 0);
  if (engines !== undefined) return !engines.every((line) => detecting.test(line));
  // Rules are meant to block, and a configuration file that is not visible here may turn the engine on.
  return (
    hasCoreRules ||
    parseFlag(config[coreRules]?.trim() || 'false') !== false ||
    !all.every((line) => setting.test(line))
  );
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
