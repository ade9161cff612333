// Variables in the host of `auth-url`. nginx takes `$host` from the request, so on a wildcard rule a client can name
// its own authentication server. Here the variables are replaced at compile time with values from the Ingress.

const hostNames = /^(host|http_host|best_http_host|server_name)$/;

/** Variables without a value in `known` stay, and the filter refuses such a URL. */
export function withServer(url: string, known: Readonly<Record<string, string | undefined>>): string {
  const values = new Map(Object.entries(known));
  return url.replace(/^\w+:\/\/[^/?]*/, (origin) =>
    origin.replaceAll(/\$\w+|\$\{\w+\}/g, (variable) => {
      const name = variable.replaceAll(/\W/g, '').toLowerCase();
      return values.get(hostNames.test(name) ? 'host' : name) ?? variable;
    }),
  );
}

export function asksOwnHost(url: string): boolean {
  return withServer(url, { host: '' }) !== url;
}
