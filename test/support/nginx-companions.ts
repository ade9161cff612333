// Many annotations of ingress-nginx only take effect together with others.

type Texts = Readonly<Record<string, string>>;

const companions: readonly (readonly [RegExp, Texts])[] = [
  [/^cors-/, { 'enable-cors': 'true' }],
  [/canary-/, { canary: 'true', 'canary-by-header': 'X-A' }],
  [/^(session-cookie|affinity)-/, { affinity: 'cookie' }],
  [/^auth-tls-/, { 'auth-tls-secret': 'default/ca' }],
  [/^auth-(type|secret|realm)/, { 'auth-type': 'basic', 'auth-secret': 'users' }],
  [/^auth-/, { 'auth-url': 'http://auth.test/', 'auth-signin': 'http://auth.test/in', 'auth-cache-key': '$host' }],
  [/^proxy-ssl-/, { 'proxy-ssl-secret': 'default/ca', 'backend-protocol': 'HTTPS' }],
  [/^proxy-redirect-/, { 'proxy-redirect-from': 'http://a/', 'proxy-redirect-to': 'http://b/' }],
  [/^limit-rate/, { 'proxy-buffering': 'on', 'limit-rate': '1' }],
  [/^limit-(burst|allow|white)/, { 'limit-rps': '2' }],
  [/^mirror-/, { 'mirror-target': 'http://mirror.test$request_uri' }],
  [/^permanent-redirect-/, { 'permanent-redirect': 'https://b.test' }],
  [/^temporal-redirect-/, { 'temporal-redirect': 'https://b.test' }],
  [/^x-forwarded-prefix/, { 'rewrite-target': '/b' }],
];

export function companionsOf(key: string, { withSecrets = true } = {}): Texts {
  const found = companions.find(([keys]) => keys.test(key))?.[1] ?? {};
  return withSecrets || !Object.keys(found).some((name) => name.endsWith('-secret')) ? found : {};
}
