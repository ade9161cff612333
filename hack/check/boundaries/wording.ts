// No decision may depend on the wording of our own messages, or else improving a sentence could open a route. Use the code
// or the `facts` of a finding, or the class or a field of an error. The check recognises a message by its name.

const message = String.raw`(?:\b[mM]essage|\w+Message|\bdetail|\bfault|\bwarning|\bnote|\berror|\bmessageOf\([^()]*\))`;
const searches = new RegExp(
  [
    String.raw`${message}\s*\??\.(?:includes|startsWith|endsWith|match|matchAll|search|indexOf|lastIndexOf|replace|replaceAll|split)\(`,
    String.raw`\.(?:test|exec)\(\s*[\w.?]*?${message}\s*(?:\)|\?\?)`,
    String.raw`\bmessage [!=]== (?:'[^' ]* [^']*'|\w+Message\b)`,
  ].join('|'),
);

export function searchesInMessage(text: string): boolean {
  return searches.test(text);
}

export const messageReaders: readonly string[] = [
  // Messages of released versions.
  'proxy/common/contract/older-messages.ts',
  // Messages of other programs and of libraries.
  'operator/control/status/writing/status-attempts.ts',
  'operator/dialects/gateway-api/status/writer.ts',
  'operator/features/acme/orders/failures.ts',
  'operator/features/functions/controller/cluster.ts',
  'operator/features/functions/controller/read-workload.ts',
  'operator/features/functions/resources/code.ts',
  'operator/features/functions/resources/cron-schedule.ts',
  'operator/features/registries/drivers/consul/api.ts',
  'operator/kubernetes/watch/trouble.ts',
  'operator/kubernetes/writes/event-body.ts',
  'proxy/common/primitives/net/outbound-errors.ts',
  'proxy/common/primitives/text/regexp.ts',
  'proxy/features/functions/worker/output.ts',
  'proxy/filters/custom/filter.ts',
  'proxy/filters/validator/ldap/ldap-errors.ts',
  'proxy/filters/waf/engine/thread.ts',
  'proxy/telemetry/otlp/collector-client.ts',
  'proxy/toolkit/credentials/oauth-client.ts',
  'proxy/toolkit/template/template.ts',
  // These look for a quoted value, whatever the words around it.
  'operator/commands/input/repository/variables.ts',
  'proxy/telemetry/samples/redact.ts',
  // These only lay a message out: they avoid repeating it, or exchange a name, a count or a shared clause.
  'operator/commands/openapi/read-file.ts',
  'operator/commands/status/status.ts',
  'operator/control/admission/warning-text.ts',
  'operator/control/status/conditions.ts',
  'operator/control/status/print.ts',
  'operator/control/status/reporter.ts',
  'operator/dialects/gateway-api/compile/gateways/listener-facts.ts',
  'operator/dialects/ingress/kinds.ts',
  'operator/features/mqtt/resources/read-mqtt-proxy.ts',
  'operator/features/registries/discovery/watcher.ts',
  'operator/resources/validation/finding.ts',
  'proxy/filters/forward-auth/filter.ts',
  'proxy/runtime/request/remedies.ts',
];
