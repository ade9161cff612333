// Equivalents for important annotations of other controllers. Without them, responses may time out after a minute, clients
// may be redirected in a loop, or Pods may get requests for the wrong path or without TLS.

type Annotations = Readonly<Record<string, string>>;

interface Counterpart {
  readonly names: RegExp;
  /** Whether the value differs from the default behaviour. */
  readonly matters: (value: string) => boolean;
  /** Our annotation, `` if the equivalent is not an annotation. */
  readonly own: string;
  readonly say: (prefix: string, value: string) => string;
}

/** The most important ones come last, because `kubectl` keeps the end of long warnings. */
const counterparts: readonly Counterpart[] = [
  {
    names: /\/(proxy-read-timeout|timeout-server|(upstream-)?read-timeout|(response|request)-timeout|timeout)$/,
    matters: (value) => value !== '',
    own: 'proxy-timeout',
    say: (prefix) => `\`${prefix}proxy-timeout\`, which is 60s by default,`,
  },
  {
    names: /\/(rewrite-target|path-rewrite|backend-path-prefix)$/,
    matters: (value) => value.startsWith('/'),
    own: 'rewrite-target',
    say: (prefix, value) => `\`${prefix}rewrite-target: ${withoutGroups(value).slice(0, 80)}\``,
  },
  {
    names: /\/ssl-redirect$/,
    matters: (value) => value === 'false',
    own: 'ssl-redirect',
    say: (prefix) => `\`${prefix}ssl-redirect: "false"\``,
  },
  {
    names:
      /\/(backend-protocol(-version)?|server-ssl|server-proto|secure-backends|(ssl|grpc)-services|upstream-scheme)$/,
    matters: (value) => !/^(http1?|auto_http|false|)$/i.test(value),
    own: '',
    say: () => '`appProtocol` for the port in the Service',
  },
];

/** Remedies for the message. Skips annotations whose equivalent is already set. */
export function counterpartsOf(names: readonly string[], annotations: Annotations, prefix: string): string[] {
  return counterparts.flatMap(({ names: pattern, matters, own, say }) => {
    if (own !== '' && annotations[prefix + own] !== undefined) return [];
    const name = names.find((each) => pattern.test(each) && matters(annotations[each] ?? ''));
    return name === undefined ? [] : [`use ${say(prefix, annotations[name] ?? '')} instead of ${name}`];
  });
}

/** Removes capture groups: `/v1/$2` → `/v1`. Here, the value replaces `path`, and the rest of the request path is kept. */
export function withoutGroups(target: string): string {
  const [group = ''] = /\/?\$\d.*$/s.exec(target) ?? [];
  return target.slice(0, target.length - group.length) || '/';
}
